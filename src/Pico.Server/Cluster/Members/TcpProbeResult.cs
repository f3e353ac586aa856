namespace Pico.Server.Cluster.Members;

/// <summary>Whether another server's gossip port accepts TCP connections from this server.</summary>
internal enum TcpProbeResult
{
    /// <summary>The first probe has not ended yet.</summary>
    Pending,

    /// <summary>The last probe has connected, or found an open peer link.</summary>
    Connected,

    /// <summary>The last probe was refused, or has timed out.</summary>
    Failed,
}
