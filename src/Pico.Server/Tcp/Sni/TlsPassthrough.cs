using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Logging;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Connections;
using Pico.Server.Proxy.Routing;
using Pico.Server.Relays;

namespace Pico.Server.Tcp.Sni;

/// <summary>
/// Routes TLS connections to TCP endpoints without decrypting them:
/// <code>
///   accepted ─1▶ peek at the ClientHello ─2▶ server name → endpoint (the rules of Host) ─3▶ stream ─4▶ bytes both ways
/// </code>
/// What cannot be routed gets a TLS alert that says so. A client that half-closes early is served nevertheless: the transport's "connection
/// closed" fires then, so it ends nothing here.
/// </summary>
internal sealed partial class TlsPassthrough(
    TcpAdmission admission, Relay relay, EndpointResolver hosts, NodeLifecycle lifecycle, ProxyOptions options, TimeProvider time,
    ILogger<TlsPassthrough> logger)
{
    private const int MaxNameLength = 255; // of a DNS name (RFC 1035 2.3.4)

    /// <summary>Serves one connection.</summary>
    public async Task OnConnectionAsync(ConnectionContext connection)
    {
        if (connection.Features.Get<IConnectionSocketFeature>() is not { Socket: var socket })
            throw new InvalidOperationException("TLS passthrough requires a socket.");

        var (name, alert) = await ReadNameAsync(connection); // 1
        if (name is null)
        {
            await EndAsync(connection, alert);
            return;
        }

        if (Endpoint(name) is not { } endpointId) // 2
        {
            LogRefused(connection.RemoteEndPoint, name, "the server name does not identify an endpoint");
            await EndAsync(connection, TlsAlert.UnrecognizedName);
            return;
        }

        var caller = new TcpCaller(TcpEntrance.Passthrough, connection);
        var client = new SocketClient(connection, socket, time);
        caller.Work?.Peek = cancellationToken => WhenEndedAsync(connection, cancellationToken);
        var relayed = await admission.ConnectAsync(endpointId, caller, lifecycle.Stopped, lifecycle.Stopped); // 3
        if (relayed.Error != ProxyError.None)
        {
            LogRefused(connection.RemoteEndPoint, name, relayed.Detail);
            await EndAsync(connection, AlertOf(relayed.Error));
            return;
        }

        client.SetDestination(relayed.Connected.Stream!);
        await relay.RunAsync(client, relayed, lifecycle.Stopped); // 4
        await client.WhenResetAsync();
    }

    // The ClientHello does not count as a byte: a client that ends its side after it can never finish the handshake.
    private static async ValueTask<bool> WhenEndedAsync(ConnectionContext connection, CancellationToken cancellationToken)
    {
        var ended = new TaskCompletionSource();
        await using (connection.ConnectionClosed.UnsafeRegister(static state => ((TaskCompletionSource)state!).SetResult(), ended))
            await ended.Task.WaitAsync(cancellationToken);
        return true;
    }

    private static ReadOnlyMemory<byte> AlertOf(ProxyError error) =>
        error is ProxyError.InvalidEndpoint or ProxyError.NoAvailableUpstreams or ProxyError.ProtocolMismatch or ProxyError.Unauthorized or ProxyError.AddressNotPermitted
            ? TlsAlert.UnrecognizedName
            : TlsAlert.InternalError;

    private async Task EndAsync(ConnectionContext connection, ReadOnlyMemory<byte> alert)
    {
        if (!alert.IsEmpty)
            await connection.Transport.Output.WriteAsync(alert, lifecycle.Stopped);
    }

    private string? Endpoint(string serverName)
    {
        EndpointName name = default;
        return hosts.TakeServerName(serverName, ref name) == ProxyError.None ? name.Span.ToString().ToLowerInvariant() : null;
    }

    // The name, or the alert to end with; neither when nothing came.
    private async Task<(string? Name, ReadOnlyMemory<byte> Alert)> ReadNameAsync(ConnectionContext connection)
    {
        var kind = ClientHelloKind.Incomplete;
        string? name = null;
        long needed = 0;
        var end = await ConnectionPeeker.PeekAsync(
            connection.Transport.Input,
            start =>
            {
                if (start.Length < needed)
                    return -1;

                Span<byte> bytes = stackalloc byte[MaxNameLength];
                kind = ClientHello.Read(start, bytes, out var length, out needed);
                if (kind == ClientHelloKind.Named)
                    name = Encoding.ASCII.GetString(bytes[..length]);
                return kind == ClientHelloKind.Incomplete ? -1 : 0;
            },
            options.RequestHeadTimeout,
            time);
        if (end != PeekEnd.Decided)
        {
            LogNoHello(connection.RemoteEndPoint, end);
            return (null, default);
        }

        if (kind != ClientHelloKind.Named)
            LogBadHello(connection.RemoteEndPoint, kind);
        return (name, kind == ClientHelloKind.Unnamed ? TlsAlert.UnrecognizedName : TlsAlert.DecodeError);
    }

    [LoggerMessage(2421, LogLevel.Debug, "The TLS connection from {Address} to '{Name}' was refused: {Reason}")]
    private partial void LogRefused(EndPoint? address, string name, string reason);

    [LoggerMessage(2422, LogLevel.Debug, "The connection from {Address} sent no complete ClientHello: {End}.")]
    private partial void LogNoHello(EndPoint? address, PeekEnd end);

    [LoggerMessage(2423, LogLevel.Debug, "The connection from {Address} cannot be routed by its ClientHello: {Kind}.")]
    private partial void LogBadHello(EndPoint? address, ClientHelloKind kind);
}
