using System.IO.Pipelines;
using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Pico.Server.Limits;
using Pico.Server.Node;
using Pico.Tunnel.Tls;
using Pico.Tunnel.Transports;

namespace Pico.Server.Tls;

/// <summary>Puts TLS on a port.</summary>
internal static class TlsPort
{
    /// <summary>
    /// Speaks TLS if there is a certificate, on the proxy port with HTTP/2 by ALPN. On the admin port a client certificate that is required is asked for by
    /// path, so that probes, which have none, get through. Returns the port's TLS, if it has any.
    /// </summary>
    public static PortTls? UseTls(this ListenOptions listening, ServerPort port, TlsOptions options)
    {
        if (!options.IsEnabled)
            return null;

        if (port == ServerPort.Proxy)
            listening.Protocols = HttpProtocols.Http1AndHttp2;
        List<SslApplicationProtocol> protocols = listening.Protocols.HasFlag(HttpProtocols.Http2)
            ? [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11]
            : [SslApplicationProtocol.Http11];
        var services = listening.ApplicationServices;
        var time = services.GetRequiredService<TimeProvider>();
        var tls = new PortTls($"{port.Name}.tls", options, port == ServerPort.Admin, time, services.GetRequiredService<ILogger<PortTls>>());
        services.GetRequiredService<NodeLifecycle>().Stopped.Register(tls.Dispose);
        // Clients of the proxy port may speak HTTP/2 or no HTTP at all, so that port cannot answer them.
        var answersRefusals = tls.ChecksClients && port != ServerPort.Proxy;
        listening.UseTls(
            connection => tls.OfHandshake(protocols, connection.RemoteEndPoint, answersRefusals ? connection.Features.Set : null), tls.ChecksClients);
        if (answersRefusals)
            listening.Use(next => connection => connection.Features.Get<CertificateRefusal>()?.AnswerAsync(connection, time) ?? next(connection));
        return tls;
    }

    /// <summary>Kestrel's TLS, above a <see cref="RecordWriter"/>. Whoever writes to the connection's <see cref="SslStream"/> itself has to flush it.</summary>
    public static void UseTls(this ListenOptions listening, Func<ConnectionContext, SslServerAuthenticationOptions> handshakeOf, bool checksClients)
    {
        listening.Use(next => connection =>
        {
            var reader = new HandshakeReader(connection.Transport.Input) { IsOver = !checksClients };
            connection.Features.Set(reader);
            var records = new RecordWriter(connection.Transport.Output);
            connection.Features.Set(records);
            connection.Transport = new DuplexPipe(reader, records);
            return next(connection);
        });
        var queue = new HandshakeQueue(threads: (Environment.ProcessorCount + 1) / 2, PipeScheduler.ThreadPool);
        listening.UseHttps(new TlsHandshakeCallbackOptions
        {
            // The client's hello has come, and the dear part of the handshake follows: at once, or after a second hello.
            OnConnection = async context =>
            {
                var connection = context.Connection;
                await WaitForTurnAsync(queue, connection, context.CancellationToken);
                connection.Features.GetRequiredFeature<HandshakeReader>().HoldSecondHello(token => WaitForTurnAsync(queue, connection, token));
                return handshakeOf(connection);
            },
        });
        if (!checksClients)
            return;
        listening.Use(next => connection =>
        {
            connection.Features.GetRequiredFeature<HandshakeReader>().IsOver = true;
            return next(connection);
        });
    }

    private static async ValueTask WaitForTurnAsync(HandshakeQueue queue, ConnectionContext connection, CancellationToken cancellationToken)
    {
        var place = connection.Features.Get<PendingConnections.Place>();
        place?.BeginWait();
        await queue.WaitAsync(cancellationToken);
        place?.EndWait();
        // In a storm most of the queue has given up and dialled again. Their handshakes would use the time that the others need.
        if (HasLeft(connection))
            throw new IOException("The client disconnected.");
    }

    // A handshake needs another message of the client, so one that has only half-closed has left too.
    private static bool HasLeft(ConnectionContext connection) =>
        connection.Features.Get<IConnectionSocketFeature>() is { Socket: var socket } && TcpState.HasPeerEnded(socket);
}
