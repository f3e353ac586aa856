using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Server.Relays.Legs;

/// <summary>Who is at the far end of the tunnel that carries one side of a leg.</summary>
internal enum LegSide
{
    /// <summary>The session's forwarder.</summary>
    Forwarder,

    /// <summary>The session's agent.</summary>
    Agent,

    /// <summary>Another node.</summary>
    Peer,
}

/// <summary>What one side of a leg is told when its other side breaks, by <see cref="SessionRules"/>. Pure.</summary>
internal static class LegLoss
{
    /// <summary>The code for a leg whose tunnel to <paramref name="side"/> has ended, and the reason if the code does not tell it.</summary>
    /// <param name="side">Who was at its far end.</param>
    /// <param name="end">Why it has ended.</param>
    /// <param name="silence">For how long its far end had not been heard.</param>
    /// <param name="isNodeStopping">This node cuts its own connections.</param>
    public static (StreamError Code, string? Reason) OfTunnel(LegSide side, TunnelError end, TimeSpan silence, bool isNodeStopping)
    {
        if (side == LegSide.Peer)
            return (end == TunnelError.PingTimeout ? StreamError.PathSilent : StreamError.PathLost, null);
        var isAgents = side == LegSide.Agent;
        return SessionRules.OfTunnel(end, isAgents, isAtNode: true) switch
        {
            StreamError.EndLost when isNodeStopping => (StreamError.PathLost, null),
            // The tunnel has waited for a resume for longer than the agent waits for a leg.
            StreamError.EndLost when isAgents && silence >= SessionWait.ForPath =>
                (StreamError.ServiceReset, $"its agent has not been heard for {silence.TotalSeconds:0} s"),
            StreamError.ServiceReset when end == TunnelError.TokenExpired => (StreamError.ServiceReset, "its agent's token has expired"),
            StreamError.ServiceReset when isAgents => (StreamError.ServiceReset, "its agent has stopped, or has left its tunnel"),
            var code => (code, null),
        };
    }

    /// <summary>What counts if <paramref name="side"/> has said <paramref name="code"/>.</summary>
    public static StreamError OfWord(LegSide side, StreamError code) =>
        side != LegSide.Peer && SessionRules.Of(code).IsNodesWord ? StreamError.ProtocolError : code;
}
