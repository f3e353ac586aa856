namespace Pico.Tunnel.NetworkPaths;

/// <summary>The path under a tunnel at one moment, for the status.</summary>
/// <param name="RoundTrip">The shortest recent round trip; zero until one was measured.</param>
/// <param name="Sending">The direction from this side; null where the system does not tell.</param>
/// <param name="Receiving">At a node, the direction from the agent, as the agent last reported it; else null.</param>
/// <param name="IsResuming">True while the tunnel has no connection.</param>
/// <param name="Resumes">How often the tunnel went on over another connection.</param>
public readonly record struct TunnelPath(TimeSpan RoundTrip, NetworkPathFigures? Sending, NetworkPathFigures? Receiving, bool IsResuming, int Resumes);
