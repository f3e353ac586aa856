using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.Logging;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Connections.ProxyProtocol;
using Pico.Server.Proxy.Connections.Scheduling;
using Pico.Server.Proxy.Errors;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.General;
using Pico.Server.Proxy.Ports;
using Pico.Server.Upstreams.Pooling;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Gives each connection of the proxy port to what it speaks, by its first bytes:
/// <code>
///   accepted ─1▶ peek ─2▶ HTTP/2 preface ──▶ in-memory HTTP/2 listener (Kestrel)
///                     ─3▶ TLS, or no HTTP ─▶ 400, closed
///                     ─4▶ SOCKS, CONNECT ──▶ the client proxy, if the port has it
///                     ─5▶ anything else ───▶ lean HTTP/1.1 ──not for it──▶ Kestrel's HTTP/1.1
/// </code>
/// On a port with TLS this stands behind it and sees what was decrypted.
/// </summary>
internal sealed partial class ConnectionSniffer(
    IHttp1Path http1, HandoverListener http2, TrustedNetworks trusted, DroppedHeaders dropped, ProxyOptions options, TimeProvider time, ILogger<ConnectionSniffer> logger)
{
    /// <summary>
    /// The connection middleware; <paramref name="next"/> is Kestrel's HTTP/1.1. Endpoints' own ports have no <paramref name="clientProxy"/>.
    /// </summary>
    public async Task OnConnectionAsync(ConnectionContext connection, ConnectionDelegate next, IClientProxy? clientProxy = null)
    {
        connection.Features.Set(Hop(connection));
        using var own = new ClientStreams();
        connection.Features.Set(own);

        var kind = await PeekAsync(connection, clientProxy); // 1
        connection.Features.Get<FirstBytesWatch>()?.Record(kind);
        if (kind != FirstBytesKind.ClientProxy)
            connection.Features.Get<ConnectionWork>()?.NoteHttp();
        switch (kind)
        {
            case FirstBytesKind.Http2: // 2
                await ServeHttp2Async(connection);
                break;
            case FirstBytesKind.Tls: // 3
                LogTls(connection.ConnectionId, connection.RemoteEndPoint);
                await RefuseAsync(connection);
                break;
            case FirstBytesKind.NotHttp: // 3
                LogNotHttp(connection.ConnectionId, connection.RemoteEndPoint);
                // A database's client cannot read a response, but forward logs the reason of a reset.
                if (connection.Features.Get<StreamConnection>() is { } stream)
                    stream.Reset("the endpoint uses HTTP, but its client does not. For a database, use a tcp:// address in the agent");
                else
                    await RefuseAsync(connection);
                break;
            case FirstBytesKind.ClientProxy: // 4
                await clientProxy!.ServeAsync(connection);
                break;
            case FirstBytesKind.Http1: // 5
                if (!await http1.ServeAsync(connection))
                {
                    var tail = new ClientTail(connection, options.IdleTimeout, time);
                    connection.Features.Set(tail);
                    await using var halfOpen = new HalfOpenConnection(connection, time);
                    if (clientProxy is { IsOpen: true })
                        TakeWsTargets(halfOpen);
                    connection.Features.Get<ConnectionWork>()?.AwaitRequests(halfOpen);
                    await next(halfOpen);
                    tail.WatchClose();
                }

                break;
            default:
                // Nothing was asked, so nothing is answered.
                break;
        }
    }

    private static void TakeWsTargets(ConnectionContext connection)
    {
        var reader = new WsTargetReader(connection.Transport.Input);
        connection.Transport = new DuplexPipe(reader, connection.Transport.Output);
        connection.Features.Set(reader);
    }

    private async Task RefuseAsync(ConnectionContext connection)
    {
        ProblemResponse.WriteHttp11(connection.Transport.Output, ProxyError.BadRequest, headOnly: false, close: true, time.GetUtcNow());
        await connection.Transport.Output.FlushAsync(CancellationToken.None); // a client that has ended its side still reads
    }

    private async Task ServeHttp2Async(ConnectionContext connection)
    {
        var output = new Http2Output(connection.Features.Get<ISslStreamFeature>()?.SslStream ?? connection.Transport.Output.AsStream(leaveOpen: true), time);
        connection.Transport = new DuplexPipe(new Http2Input(connection.Transport.Input), new ResponseLoopCapture(output.Writer));
        await http2.RunAsync(connection);
        new ClientTail(connection, options.IdleTimeout, time).WatchClose(); // it also limits the next wait
        await output.CompleteAsync();
    }

    private async ValueTask<FirstBytesKind> PeekAsync(ConnectionContext connection, IClientProxy? clientProxy)
    {
        if (connection.Features.Get<ITlsApplicationProtocolFeature>()?.ApplicationProtocol.Span.SequenceEqual("h2"u8) == true)
            return FirstBytesKind.Http2;

        var kind = FirstBytesKind.Undecided;
        var hasProxyHeader = false;
        var end = await ConnectionPeeker.PeekAsync(
            connection.Transport.Input,
            start =>
            {
                kind = FirstBytes.Decide(start, clientProxy);
                hasProxyHeader = kind == FirstBytesKind.Http1 && FirstBytes.AreProxyHeader(start);
                return kind == FirstBytesKind.Undecided ? -1 : 0;
            },
            options.RequestHeadTimeout,
            time);
        if (end == PeekEnd.TimedOut)
            LogTimeout(connection.ConnectionId, connection.RemoteEndPoint);
        if (hasProxyHeader && Address(connection) is { } sender)
            dropped.NoteProxyProtocol(sender, connection.Features.Get<PortOptions>()?.ProxyProtocol ?? options.ProxyProtocol);
        return kind;
    }

    /// <summary>
    /// The sender of the PROXY protocol passes bytes on: what they say of the client is judged by the address in his header. Only if he is known to speak HTTP himself are
    /// they his own words, and judged by his own address.
    /// </summary>
    private ForwardedHop Hop(ConnectionContext connection)
    {
        var peer = Address(connection);
        // Inside the client proxy, a client speaks plain HTTP and only for itself, whatever carries its connection.
        if (connection.Features.Get<ClientProxyPass>() is not null)
            return new ForwardedHop(peer, secure: false, trusted: false);
        var sender = connection.Features.Get<ProxySender>();
        var isSecure = sender is { IsClientSecure: true } || connection.Features.Get<ITlsConnectionFeature>() is not null;
        return options.ProxyProtocolFromHttpProxy && sender is not null && trusted.Contains(sender.Address)
            ? ForwardedHop.OfHttpProxy(peer, isSecure, sender.Address)
            : new ForwardedHop(peer, isSecure, trusted.Contains(peer), sender?.Address, dropped);
    }

    private static IPAddress? Address(ConnectionContext connection) => (connection.RemoteEndPoint as IPEndPoint)?.Address;

    [LoggerMessage(2101, LogLevel.Debug, "Connection {ConnectionId} from {RemoteEndPoint} begins with a TLS handshake, but this port has no TLS.")]
    private partial void LogTls(string connectionId, EndPoint? remoteEndPoint);

    [LoggerMessage(2197, LogLevel.Debug, "Connection {ConnectionId} from {RemoteEndPoint} begins with bytes that are not HTTP.")]
    private partial void LogNotHttp(string connectionId, EndPoint? remoteEndPoint);

    [LoggerMessage(2102, LogLevel.Debug, "Connection {ConnectionId} from {RemoteEndPoint} timed out before sending a request.")]
    private partial void LogTimeout(string connectionId, EndPoint? remoteEndPoint);
}
