namespace Pico.Tunnel.Proxying;

/// <summary>What the client of a proxy is told about its destination. Each protocol has its own code for it.</summary>
public enum ProxyReply
{
    /// <summary>The connection is open.</summary>
    Connected,

    /// <summary>The destination is not allowed, or its name is unknown.</summary>
    Forbidden,

    /// <summary>The destination has refused the connection.</summary>
    Refused,

    /// <summary>No route leads to the destination, or the resolver has failed.</summary>
    Unreachable,

    /// <summary>The destination has not answered in time.</summary>
    Timeout,

    /// <summary>The client, or all clients of the endpoint together, have too many connections.</summary>
    Limited,

    /// <summary>No agent takes the connection now.</summary>
    Unavailable,
}
