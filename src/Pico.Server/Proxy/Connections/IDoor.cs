using Microsoft.AspNetCore.Connections;

namespace Pico.Server.Proxy.Connections;

/// <summary>The proxy port's way in for clients of SOCKS5 and HTTP CONNECT.</summary>
internal interface IDoor
{
    /// <summary>False if the port has no keys, so that no login can succeed. CONNECT then stays a bad request of HTTP.</summary>
    bool IsOpen { get; }

    /// <summary>Serves a connection to its end. Nothing of it has been consumed.</summary>
    Task ServeAsync(ConnectionContext connection);

    /// <summary>Refuses a connection that is over a limit, if its client speaks SOCKS5. False for any other: nothing of it has been consumed then.</summary>
    Task<bool> TryRefuseAsync(ConnectionContext connection);
}
