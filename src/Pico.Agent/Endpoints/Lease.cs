using Pico.Agent.Proxying;

namespace Pico.Agent.Endpoints;

/// <summary>The permission that the streams of one endpoint to one service run under. <see cref="Expiries"/> keeps it.</summary>
/// <param name="spec">The endpoint as it is when the lease begins.</param>
#pragma warning disable CA1001 // The source has no timer, and streams hold its token for as long as they like.
internal sealed class Lease(EndpointSpec spec)
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _ended = new();

    /// <summary>The endpoint's ID.</summary>
    public string Id { get; } = spec.Id;

    /// <summary>Where its streams lead.</summary>
    public string Target { get; } = spec.Target;

    /// <summary>The endpoint's latest <c>until</c>.</summary>
    public DateTimeOffset? Until { get; set; } = spec.Until;

    /// <summary>The latest list of a proxy. It only grows: a shorter list gets a new lease.</summary>
    public AllowList? Allow { get; set; } = spec.Allow;

    /// <summary>The timestamp at which the endpoint left or changed its address; null while it is served.</summary>
    public long? LeftAt { get; set; }

    /// <summary>Cancelled when it ends.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Once it has ended: the lease of the shorter list, to which streams pass whose destination is still allowed.</summary>
    public Lease? Successor { get; private set; }

    /// <summary>True if <paramref name="other"/> is this endpoint at this address.</summary>
    public bool IsFor(EndpointSpec other) => other.Id == Id && other.Target.Equals(Target, StringComparison.OrdinalIgnoreCase);

    /// <summary>Ends it. Its streams learn that on the thread pool.</summary>
    public void End(Lease? successor = null)
    {
        Successor = successor;
        _ = _ended.CancelAsync();
    }
}
