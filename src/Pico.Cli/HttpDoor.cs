using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Core.Net;
using Pico.Tunnel;

namespace Pico.Cli;

/// <summary>How the verbs' HTTP clients connect: as agents do, by the same proxy and TLS, and to <c>localhost</c> by both loopbacks.</summary>
internal static class HttpDoor
{
    /// <summary>A client for <paramref name="address"/> that owns <paramref name="handler"/>. What it throws is <see cref="IsWrongSetting"/>.</summary>
    public static HttpClient Open(Uri address, TlsSettings tls, SocketsHttpHandler handler)
    {
        handler.ConnectCallback = ConnectAsync;
        handler.SslOptions = TlsClient.Options(address.IdnHost, tls);
        var client = HttpClients.Create(address, handler);
        // The handler takes the name that it sends, and that the certificate must bear, from this header, and not from its options.
        if (address.Scheme == Uri.UriSchemeHttps && tls.ServerName.Length > 0)
            client.DefaultRequestHeaders.Host = HostName.ToAscii(tls.ServerName);
        return client;
    }

    /// <summary>
    /// Like <see cref="Open"/>, but a server name applies only to TLS, as it does for agents. As <c>Host</c>, it could name an endpoint.
    /// Behind an HTTP proxy the handler does the handshake itself, so there it stays the <c>Host</c>.
    /// </summary>
    public static HttpClient OpenWithOwnHost(Uri address, TlsSettings tls, SocketsHttpHandler handler)
    {
        var client = Open(address, tls, handler);
        if (client.DefaultRequestHeaders.Host is null || !handler.Proxy!.IsBypassed(address))
            return client;
        client.DefaultRequestHeaders.Host = null;
        handler.ConnectCallback = async (context, cancellationToken) =>
        {
            var secured = new SslStream(await ConnectAsync(context, cancellationToken));
            try
            {
                await secured.AuthenticateAsClientAsync(TlsClient.Options(address.IdnHost, tls), cancellationToken);
                return secured;
            }
            catch
            {
                await secured.DisposeAsync();
                throw;
            }
        };
        return client;
    }

    /// <summary>True for what a wrong TLS file, token file or proxy variable throws.</summary>
    public static bool IsWrongSetting(Exception exception) => exception is AuthenticationException or TunnelException or FormatException;

    /// <summary>For <see cref="SocketsHttpHandler.ConnectCallback"/>, whose caller bounds the time.</summary>
    public static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var addresses = await TcpConnector.ResolveAsync(context.DnsEndPoint.Host, cancellationToken);
        return new NetworkStream(await TcpConnector.ConnectAsync(addresses, context.DnsEndPoint.Port, Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken), ownsSocket: true);
    }
}
