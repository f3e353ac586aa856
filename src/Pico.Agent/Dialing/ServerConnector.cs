using System.Net;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Options.Net;
using Pico.Tunnel;
using Pico.Tunnel.Lines;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Tls;

namespace Pico.Agent.Dialing;

/// <summary>
/// The bytes to a server: TCP (→ TLS → CONNECT, where a proxy is on the way) → TLS for <c>wss://</c>. Certificates are read at every connect, and nothing of TLS is touched
/// where none is spoken.
/// </summary>
internal sealed class ServerConnector(TlsSettings tls, HttpProxySettings proxies, TimeSpan connectTimeout, TimeProvider time)
{
    private readonly ProxyChoice _proxies = new(proxies.Url);

    /// <summary>TCP's congestion control for its connections.</summary>
    public string Congestion { get; init; } = CongestionControl.Default;

    /// <summary>How long a connect may take, for each address.</summary>
    public TimeSpan ConnectTimeout => connectTimeout;

    /// <summary>The proxy to <paramref name="server"/>; null for none. Throws <see cref="TunnelException"/> when the environment names no HTTP proxy.</summary>
    public HttpProxy? ProxyTo(Uri server)
    {
        try
        {
            var proxy = _proxies.For(server);
            return proxy is { IsSocks: true }
                ? throw new FormatException($"the environment names the SOCKS proxy {proxy}, but tunnels need an HTTP proxy: give --http-proxy URL, or none")
                : proxy;
        }
        catch (FormatException e)
        {
            throw new TunnelException(TunnelError.Internal, e.Message, e);
        }
    }

    /// <summary>Gives a stream to <paramref name="server"/> over <paramref name="address"/>, which is that of the proxy if there is one, and where it leads for logs.</summary>
    public async Task<ServerConnection> ConnectAsync(Uri server, HttpProxy? proxy, IPAddress address, CancellationToken cancellationToken)
    {
        var socket = await TcpConnector.ConnectAsync(new[] { address }, (proxy?.Address ?? server).Port, connectTimeout, time, cancellationToken);
        var remote = proxy is null ? socket.RemoteEndPoint!.ToString()! : $"{server.Authority} through the proxy {proxy}";
        var line = new LineStream(socket, ownsSocket: true);
        line.Tune(Congestion, time);
        Stream stream = line;
        try
        {
            if (proxy is not null)
            {
                if (proxy.Address.Scheme == "https")
                    stream = await TlsClient.AuthenticateAsync(stream, proxy.Address.IdnHost, new TlsSettings { CaFile = proxies.CaFile }, TlsAdvice.Proxy, cancellationToken);
                await ProxyConnect.ConnectAsync(stream, proxy, server, cancellationToken);
            }

            if (server.Scheme == "wss")
                stream = new BatchedTls(await TlsClient.AuthenticateAsync(new RecordStream(stream), server.IdnHost, tls, TlsAdvice.Server, cancellationToken));
            return new ServerConnection(stream, remote, line);
        }
        catch
        {
            await stream.DisposeAsync();
            throw;
        }
    }
}
