using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams.Legs;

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

/// <summary>What one side of a leg is told when the tunnel of its other side ends. The code says how long the session waits. Pure.</summary>
internal static class LegLoss
{
    /// <summary>The code for a leg whose tunnel to <paramref name="side"/> has ended with <paramref name="end"/>.</summary>
    /// <param name="side">Who was at its far end.</param>
    /// <param name="end">Why it has ended.</param>
    /// <param name="isNodeStopping">This node cuts its own connections.</param>
    public static StreamError Of(LegSide side, TunnelError end, bool isNodeStopping) => (side, end) switch
    {
        (LegSide.Peer or LegSide.Forwarder, TunnelError.PingTimeout) => StreamError.PathSilent,
        (LegSide.Peer, _) => StreamError.PathLost,
        (_, TunnelError.Unauthorized) => StreamError.AccessWithdrawn,
        (_, TunnelError.None or TunnelError.TokenExpired) => StreamError.ServiceReset,
        (_, TunnelError.Disposed or TunnelError.Draining) => StreamError.PathLost,
        _ => isNodeStopping ? StreamError.PathLost : StreamError.EndLost,
    };
}
