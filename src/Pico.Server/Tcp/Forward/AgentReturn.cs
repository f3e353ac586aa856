using Pico.Core;
using Pico.Server.Node;
using Pico.Server.Relays;
using Pico.Server.Upstreams;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Tcp.Forward;

/// <summary>
/// Holds a new connection of <c>forward</c> while the endpoint's agent may be reconnecting.
/// After a restart or an outage, <c>forward</c> often arrives first, and this node cannot
/// tell a not yet registered endpoint from a mistyped ID. At other times, an unknown ID is refused at once. Thread-safe.
/// </summary>
internal sealed class AgentReturn
{
    /// <summary>Limits each wait, and how long after startup agents are awaited. Agents dial at least every 5 s, and then need a handshake.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(10);

    private readonly ChangeSignal _appeared = new();
    private readonly TcpAdmission _admission;
    private readonly NodeLifecycle _lifecycle;
    private readonly TimeProvider _time;

    public AgentReturn(TcpAdmission admission, RouteTable routes, NodeLifecycle lifecycle, TimeProvider time)
    {
        (_admission, _lifecycle, _time) = (admission, lifecycle, time);
        routes.Appeared += _ => _appeared.Raise();
    }

    /// <summary>True if the first OPEN with <paramref name="ticket"/> should wait for an agent. A hidden private endpoint counts as missing.</summary>
    public bool IsAwaited(SessionTicket ticket, string endpointId, TcpCaller caller) =>
        ticket.Patience > TimeSpan.Zero
        && (ticket.FollowsOutage || _time.GetUtcNow() - _lifecycle.StartedAt < Longest)
        && _admission.LacksAgent(endpointId, caller);

    /// <summary>Completes when the endpoint has an agent, the ticket's time-out elapses, or the client leaves.</summary>
    public async Task WaitAsync(SessionTicket ticket, string endpointId, TcpCaller caller, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(ticket.Patience < Longest ? ticket.Patience : Longest, _time);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        await _appeared.WaitUntilAsync(() => !_admission.LacksAgent(endpointId, caller), over.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
