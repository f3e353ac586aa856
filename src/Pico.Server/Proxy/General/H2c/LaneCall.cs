namespace Pico.Server.Proxy.General.H2c;

/// <summary>What the choice of a lane needs to know of a call.</summary>
/// <param name="Client">Identifies the client's connection.</param>
/// <param name="IsUpgrade">True for a WebSocket.</param>
/// <param name="IsRpc">See <see cref="RpcStreams"/>.</param>
internal readonly record struct LaneCall(string Client, bool IsUpgrade, bool IsRpc)
{
    /// <summary>True for an ordinary request. The servers of RPCs and WebSockets are made for many clients on one connection.</summary>
    public bool OccupiesLane => !IsRpc && !IsUpgrade;
}
