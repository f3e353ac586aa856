using Pico.Options;
using Pico.Server.Node;
using Pico.Server.Relays;
using Pico.Server.Upstreams;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Tcp.Forward;

/// <summary>
/// Holds a sidecar's new connection while its agent may still be on its way back. After a restart or an outage, the sidecar is often here first,
/// and this node cannot tell an endpoint that it has not seen yet from a mistyped ID. At any other time, that is refused at once. Any thread.
/// </summary>
internal sealed class AgentReturn
{
    /// <summary>Agents dial at least every 5 s, and then need their handshake. No connection is held for longer either.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(10);

    private readonly ChangeSignal _appeared = new();
    private readonly TcpAdmission _admission;
    private readonly NodeLifecycle _lifecycle;
    private readonly TimeProvider _time;

    /// <summary>Follows <paramref name="routes"/>.</summary>
    public AgentReturn(TcpAdmission admission, RouteTable routes, NodeLifecycle lifecycle, TimeProvider time)
    {
        (_admission, _lifecycle, _time) = (admission, lifecycle, time);
        routes.Appeared += _ => _appeared.Raise();
    }

    /// <summary>True if the first OPEN with <paramref name="ticket"/> is to wait. A private endpoint waits as one that does not exist.</summary>
    public bool IsAwaited(SessionTicket ticket, string endpointId, TcpCaller caller) =>
        ticket.Patience > TimeSpan.Zero
        && (ticket.FollowsOutage || _time.GetUtcNow() - _lifecycle.StartedAt < Longest)
        && _admission.LacksAgent(endpointId, caller);

    /// <summary>Completes when the endpoint has an agent, when the ticket's patience is over, or when the client has left.</summary>
    public async Task WaitAsync(SessionTicket ticket, string endpointId, TcpCaller caller, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(ticket.Patience < Longest ? ticket.Patience : Longest, _time);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        await _appeared.WaitUntilAsync(() => !_admission.LacksAgent(endpointId, caller), over.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
