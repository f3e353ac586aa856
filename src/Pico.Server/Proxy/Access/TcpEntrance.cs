namespace Pico.Server.Proxy.Access;

/// <summary>Where the client of a TCP endpoint comes in.</summary>
internal enum TcpEntrance
{
    /// <summary>The proxy port, with <c>pico forward</c>.</summary>
    Forward,

    /// <summary>The proxy port, with SOCKS5 or HTTP CONNECT. The client's token names the endpoint without a wildcard.</summary>
    ClientProxy,

    /// <summary>The TLS passthrough port.</summary>
    Passthrough,

    /// <summary>The endpoint's own port, where the client has already waited for an agent.</summary>
    OwnPort,
}
