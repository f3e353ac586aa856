using Pico.Agent.Dialing;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Tunnels;

/// <summary>
/// Hands over the new tunnel that a node opened instead of resuming the old one.
/// <c>TunnelResumer</c> offers it, and <c>TunnelSlot</c> takes it on leaving the old tunnel. Later offers are dismissed, so a slot never gets two tunnels.
/// Thread-safe.
/// </summary>
/// <param name="introduce">Returns an up-to-date HELLO for a new tunnel.</param>
/// <param name="create">Creates an unstarted tunnel from a connection and the node's HELLO.</param>
internal sealed class Succession(Func<TunnelHello> introduce, Func<DialedTransport, TunnelHello, TunnelSession> create)
{
    private readonly Lock _lock = new();
    private TunnelSession? _offered; // under _lock
    private bool _isClosed; // under _lock

    /// <summary>Returns whether the slot would take a new tunnel now, without a back-off.</summary>
    public Func<bool> IsWanted { get; set; } = static () => true;

    /// <summary>Creates the HELLO for the next resume attempt. It requests a new tunnel as a fallback, if the slot would take one.</summary>
    public TunnelHello CreateHello()
    {
        var hello = introduce() with { WeighsReports = true };
        var onlyResuming = new TunnelHello { Id = hello.Id, Name = hello.Name, Software = hello.Software, WeighsReports = true };
        lock (_lock)
            return _isClosed || !IsWanted() ? onlyResuming : hello with { AcceptsNewTunnel = true };
    }

    /// <summary>True if <paramref name="node"/> still answers another tunnel of this agent.</summary>
    public bool Hears(string node) => introduce().HeldNodes.Contains(node, StringComparer.Ordinal);

    /// <summary>Keeps the new tunnel for the slot, or closes it if the slot no longer accepts offers.</summary>
    public Task OfferAsync(DialedTransport dialed, TunnelHello answer)
    {
        var session = create(dialed, answer);
        lock (_lock)
        {
            if (!_isClosed)
            {
                (_offered, _isClosed) = (session, true);
                return Task.CompletedTask;
            }
        }

        return session.DismissAsync();
    }

    /// <summary>Returns the offered tunnel, if any, which the caller then owns. Later offers are dismissed.</summary>
    public TunnelSession? Take()
    {
        lock (_lock)
        {
            (var offered, _offered, _isClosed) = (_offered, null, true);
            return offered;
        }
    }

    /// <summary>Dismisses the offered tunnel, if any, and all later offers.</summary>
    public Task DeclineAsync() => Take()?.DismissAsync() ?? Task.CompletedTask;
}
