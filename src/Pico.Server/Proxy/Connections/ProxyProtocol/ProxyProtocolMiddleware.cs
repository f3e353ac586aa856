using System.Buffers;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Pico.Server.Node;

namespace Pico.Server.Proxy.Connections.ProxyProtocol;

/// <summary>
/// Reads the PROXY protocol header (before TLS) and sets the connection's addresses from it. <see cref="ProxySender"/> keeps the real peer.
/// Only trusted proxies send the header.
/// </summary>
internal sealed partial class ProxyProtocolMiddleware(
    ProxyOptions options, TrustedNetworks trusted, TimeProvider time, ILogger<ProxyProtocolMiddleware> logger)
{
    /// <summary>Reads the header, then runs <paramref name="next"/>.</summary>
    public async Task OnConnectionAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        if (!trusted.Contains((connection.RemoteEndPoint as IPEndPoint)?.Address))
        {
            await next(connection);
            return;
        }

        ProxyHeader header = default;
        var result = ProxyHeaderResult.Incomplete;
        var end = await ConnectionPeeker.PeekAsync(
            connection.Transport.Input,
            start =>
            {
                result = ProxyHeaderParser.Parse(start, out header, out var length);
                return result == ProxyHeaderResult.Incomplete ? -1 : length;
            },
            options.RequestHeadTimeout,
            time);

        if (end != PeekEnd.Decided || result != ProxyHeaderResult.Complete)
        {
            LogNoHeader(connection.ConnectionId, connection.RemoteEndPoint, end == PeekEnd.Decided ? "malformed" : end.ToString());
            connection.Abort(new ConnectionAbortedException("No valid PROXY protocol header."));
            return;
        }

        connection.Features.Set(new ProxySender((connection.RemoteEndPoint as IPEndPoint)?.Address, header.IsSecure));
        connection.RemoteEndPoint = PlainAddress.Of(header.Source) ?? connection.RemoteEndPoint;
        connection.LocalEndPoint = header.Destination ?? connection.LocalEndPoint;
        await next(connection);
    }

    /// <summary>
    /// Skips a header if there is one, which can then only refuse a client. A balancer such as AWS's NLB puts one before its health checks too.
    /// </summary>
    public async Task SkipHeaderAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var maySend = trusted.Contains((connection.RemoteEndPoint as IPEndPoint)?.Address);
        if (!maySend || await ConnectionPeeker.PeekAsync(connection.Transport.Input, HeaderLength, options.RequestHeadTimeout, time) == PeekEnd.Decided)
            await next(connection);

        long HeaderLength(ReadOnlySequence<byte> start)
        {
            var result = ProxyHeaderParser.Parse(start, out var header, out var length);
            if (result != ProxyHeaderResult.Complete)
                return result == ProxyHeaderResult.Incomplete ? -1 : 0;
            if (header.Source is IPEndPoint source)
                connection.Features.Set(new SkippedProxyHeader(PlainAddress.Of(source.Address)));
            return length;
        }
    }

    [LoggerMessage(2100, LogLevel.Debug, "Connection {ConnectionId} from {RemoteEndPoint} has no PROXY protocol header: {Reason}")]
    private partial void LogNoHeader(string connectionId, EndPoint? remoteEndPoint, string reason);
}
