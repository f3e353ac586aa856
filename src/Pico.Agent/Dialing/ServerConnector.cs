using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Core.Net;
using Pico.Tunnel;
using Pico.Tunnel.NetworkPaths;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Tls;

namespace Pico.Agent.Dialing;

/// <summary>
/// The bytes to a server, above TCP: (TLS → CONNECT, where a proxy is on the way) → TLS for <c>wss://</c>.
/// Certificates are read at every connect, and nothing of TLS is touched where none is spoken.
/// </summary>
internal sealed class ServerConnector(TlsSettings tls, HttpProxySettings proxies, TimeSpan connectTimeout, TimeProvider time)
{
    private readonly ProxyChoice _proxies = new(proxies.Url);

    /// <summary>TCP's congestion control for its connections.</summary>
    public string Congestion { get; init; } = CongestionControl.Default;

    /// <summary>The settings that its errors recommend.</summary>
    public DialAdvice Advice { get; init; } = DialAdvice.Flags;

    /// <summary>How servers are trusted, and what is shown to them.</summary>
    public TlsSettings Tls => tls;

    /// <summary>How long a connect may take, for each address.</summary>
    public TimeSpan ConnectTimeout => connectTimeout;

    /// <summary>The proxy to <paramref name="server"/>; null for none. Throws <see cref="TunnelException"/> when the environment names no HTTP proxy.</summary>
    public HttpProxy? ProxyTo(Uri server)
    {
        try
        {
            var proxy = _proxies.For(server);
            return proxy is { IsSocks: true }
                ? throw new FormatException(
                    $"the environment specifies the SOCKS proxy {proxy}, but tunnels need an HTTP proxy: set {Advice.Proxy} to a URL or to 'none'")
                : proxy;
        }
        catch (FormatException e)
        {
            throw DialRefusalException.Create(TunnelError.Internal, DialCause.Proxy, e.Message, "the proxy in the environment is not a valid HTTP proxy");
        }
    }

    /// <summary>Gives a stream to <paramref name="server"/>, and where it leads for logs.</summary>
    /// <param name="socket">Connected to the proxy if there is one, else to the server. This takes ownership of it.</param>
    /// <param name="server">The server.</param>
    /// <param name="proxy">The proxy to it, or null.</param>
    /// <param name="onAnswer">Called after each step that the far end has answered.</param>
    /// <param name="trace">Follows the TLS handshake with the server.</param>
    /// <param name="cancellationToken">Ends the handshakes.</param>
    public async Task<ServerConnection> OpenAsync(
        Socket socket, Uri server, HttpProxy? proxy, Action? onAnswer, HandshakeTrace trace, CancellationToken cancellationToken)
    {
        var remote = proxy is null ? socket.RemoteEndPoint!.ToString()! : $"{server.Authority} through the proxy {proxy}";
        var line = new NetworkPathStream(socket, ownsSocket: true);
        line.Tune(Congestion, time);
        Stream stream = line;
        try
        {
            if (proxy is not null)
            {
                if (proxy.Address.Scheme == "https")
                    stream = await SecureProxyAsync(stream, proxy, cancellationToken);
                await ProxyConnect.ConnectAsync(stream, proxy, server, cancellationToken, Advice);
                onAnswer?.Invoke();
            }

            CertificateValidity? certificate = null;
            if (server.Scheme == "wss")
                (stream, certificate) = await SecureAsync(stream, server, trace, cancellationToken);
            onAnswer?.Invoke();
            return new ServerConnection(stream, remote, line) { Certificate = certificate };
        }
        catch
        {
            await stream.DisposeAsync();
            throw;
        }
    }

    private async Task<Stream> SecureProxyAsync(Stream stream, HttpProxy proxy, CancellationToken cancellationToken)
    {
        try
        {
            return await TlsClient.AuthenticateAsync(stream, proxy.Address.IdnHost, new() { CaFile = proxies.CaFile }, Advice.ProxyTls, cancellationToken);
        }
        catch (TlsException e)
        {
            throw new TlsException(e.Fault, e.Message) { Refusal = e.Refusal, IsOfProxy = true };
        }
    }

    private async Task<(Stream Stream, CertificateValidity? Certificate)> SecureAsync(
        Stream stream, Uri server, HandshakeTrace trace, CancellationToken cancellationToken)
    {
        var secure = await TlsClient.AuthenticateAsync(new RecordStream(stream), server.IdnHost, tls, Advice.ServerTls, cancellationToken, trace: trace);
        // Once it was asked for, the stream no longer disposes of it.
        using var certificate = secure.RemoteCertificate as X509Certificate2;
        return (new BatchedTls(secure), certificate is null ? null : new(certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime()));
    }
}
