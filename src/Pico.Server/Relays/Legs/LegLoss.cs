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

/// <summary>Chooses, by <see cref="SessionRules"/>, the error code for one side of a leg when its other side breaks. Has no side effects.</summary>
internal static class LegLoss
{
    /// <summary>The code for a leg whose tunnel to <paramref name="side"/> has ended, and the reason if the code does not tell it.</summary>
    /// <param name="side">The tunnel's remote side.</param>
    /// <param name="end">Why the tunnel ended.</param>
    /// <param name="silence">How long the remote side had been silent.</param>
    /// <param name="isNodeStopping">This node cuts its own connections.</param>
    public static (StreamError Code, string? Reason) OfTunnel(LegSide side, TunnelError end, TimeSpan silence, bool isNodeStopping)
    {
        if (side == LegSide.Peer)
            return (end == TunnelError.PingTimeout ? StreamError.PathSilent : StreamError.PathLost, null);
        var isAgents = side == LegSide.Agent;
        return SessionRules.OfTunnel(end, isAgents, isAtNode: true) switch
        {
            StreamError.EndLost when isNodeStopping => (StreamError.PathLost, null),
            // The tunnel was silent for longer than the agent waits for a new leg, so the session is over.
            StreamError.EndLost when isAgents && silence >= SessionWait.ForPath =>
                (StreamError.ServiceReset, $"its agent has not responded for {silence.TotalSeconds:0} s"),
            StreamError.ServiceReset when end == TunnelError.TokenExpired => (StreamError.ServiceReset, "its agent's token has expired"),
            StreamError.ServiceReset when isAgents => (StreamError.ServiceReset, "its agent has stopped or closed its tunnel"),
            var code => (code, null),
        };
    }

    /// <summary>Returns <paramref name="code"/>, or a protocol error if only nodes may send that code and <paramref name="side"/> is not a node.</summary>
    public static StreamError OfWord(LegSide side, StreamError code) =>
        side != LegSide.Peer && SessionRules.Of(code).IsNodesWord ? StreamError.ProtocolError : code;
}
