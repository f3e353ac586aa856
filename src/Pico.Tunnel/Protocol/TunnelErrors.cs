namespace Pico.Tunnel.Protocol;

/// <summary>What a <see cref="TunnelError"/> means for the side that dials.</summary>
public static class TunnelErrors
{
    /// <summary>True if the node rejects the credential.</summary>
    public static bool IsRejection(this TunnelError error) => error is TunnelError.Unauthorized or TunnelError.TokenExpired;
}
