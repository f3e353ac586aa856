using Pico.Agent.Dialing;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Tunnels;

/// <summary>
/// Hands a slot the new tunnel that a node has opened in place of a resume. The resumer offers it, and the slot takes it when it leaves the old one.
/// After that nothing is offered any more, so a slot never gets two. Any thread.
/// </summary>
/// <param name="introduce">Gives the HELLO for a new tunnel, as things are now.</param>
/// <param name="create">Makes a session, which is not started, from a connection and the node's HELLO.</param>
internal sealed class Succession(Func<TunnelHello> introduce, Func<DialedTransport, TunnelHello, TunnelSession> create)
{
    private readonly Lock _lock = new();
    private TunnelSession? _offered; // under _lock
    private bool _isClosed; // under _lock

    /// <summary>Says whether the slot wants a new tunnel without a pause just now.</summary>
    public Func<bool> IsWanted { get; set; } = static () => true;

    /// <summary>The HELLO for the next try to resume. It asks for a new tunnel otherwise, as long as the slot would take one.</summary>
    public TunnelHello CreateHello()
    {
        var hello = introduce() with { WeighsReports = true };
        var onlyResuming = new TunnelHello { Id = hello.Id, Name = hello.Name, Software = hello.Software, WeighsReports = true };
        lock (_lock)
            return _isClosed || !IsWanted() ? onlyResuming : hello with { AcceptsNewTunnel = true };
    }

    /// <summary>True if another tunnel of the agent has an answer from <paramref name="node"/>.</summary>
    public bool Hears(string node) => introduce().HeldNodes.Contains(node, StringComparer.Ordinal);

    /// <summary>Keeps the new tunnel for the slot. If the slot has gone on meanwhile, this closes it.</summary>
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

    /// <summary>Gives the new tunnel to the caller, if there is one. None is offered afterwards.</summary>
    public TunnelSession? Take()
    {
        lock (_lock)
        {
            (var offered, _offered, _isClosed) = (_offered, null, true);
            return offered;
        }
    }

    /// <summary>The slot needs no new tunnel.</summary>
    public Task DeclineAsync() => Take()?.DismissAsync() ?? Task.CompletedTask;
}
