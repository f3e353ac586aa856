using Pico.Agent.Proxying;

namespace Pico.Agent.Endpoints;

/// <summary>Permits one endpoint's streams to reach one service address. <see cref="Expiries"/> owns the leases.</summary>
/// <param name="spec">The endpoint as it is when the lease begins.</param>
#pragma warning disable CA1001 // The source has no timer, and streams hold its token for as long as they like.
internal sealed class Lease(EndpointSpec spec)
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _ended = new();

    /// <summary>The endpoint's ID.</summary>
    public string Id { get; } = spec.Id;

    /// <summary>The service's address.</summary>
    public string Url { get; } = spec.Url;

    /// <summary>The endpoint's latest <c>until</c>.</summary>
    public DateTimeOffset? Until { get; set; } = spec.Until;

    /// <summary>A proxy endpoint's current allow list. It only widens, because a narrower list gets a new lease.</summary>
    public AllowList? Allow { get; set; } = spec.Allow;

    /// <summary>The timestamp at which the endpoint left or changed its address; null while it is served.</summary>
    public long? LeftAt { get; set; }

    /// <summary>Cancelled when the lease ends.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>The next lease, if a narrower allow list ended this one. Streams whose destination is still allowed move to it.</summary>
    public Lease? Successor { get; private set; }

    /// <summary>True if <paramref name="other"/> is this endpoint at this address.</summary>
    public bool IsFor(EndpointSpec other) => other.Id == Id && other.Url.Equals(Url, StringComparison.OrdinalIgnoreCase);

    /// <summary>Ends the lease. Its streams are notified on the thread pool.</summary>
    public void End(Lease? successor = null)
    {
        Successor = successor;
        _ = _ended.CancelAsync();
    }
}
