namespace Pico.Tunnel.Transports;

/// <summary>Which sockets are refused first when file descriptors run out. The value is how many eighths of the reserve a socket leaves to others.</summary>
public enum SocketPriority
{
    /// <summary>The process's own needs: dialled tunnels and links, health checks. Never refused.</summary>
    Own = 0,

    /// <summary>The admin port.</summary>
    Highest = 2,

    /// <summary>The gossip port.</summary>
    High = 3,

    /// <summary>At a server the upstream port; at an agent the streams that carry requests.</summary>
    Normal = 4,

    /// <summary>Connections of clients; at an agent the streams that one client keeps.</summary>
    Low = 8,
}
