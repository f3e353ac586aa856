using Pico.Tunnel.Protocol;

namespace Pico.Tunnel;

/// <summary>Why a tunnel closed: an error code and a readable message.</summary>
public sealed record TunnelEnd(TunnelError Error, string Message)
{
    /// <summary>In a report that the tunnel's node is missing: the reporting node has known it as a member of its own cluster.</summary>
    public bool WasMember { get; init; }
}
