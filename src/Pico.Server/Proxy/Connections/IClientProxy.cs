using Microsoft.AspNetCore.Connections;

namespace Pico.Server.Proxy.Connections;

/// <summary>Serves SOCKS5 and HTTP CONNECT clients on the proxy port.</summary>
internal interface IClientProxy
{
    /// <summary>False if the port can verify no token, so no login can succeed. CONNECT is then a bad HTTP request.</summary>
    bool IsOpen { get; }

    /// <summary>Serves a connection until it ends. Its input must be unconsumed.</summary>
    Task ServeAsync(ConnectionContext connection);

    /// <summary>Refuses an over-limit connection if its client speaks SOCKS5. Otherwise returns false without consuming any input.</summary>
    Task<bool> TryRefuseAsync(ConnectionContext connection);
}
