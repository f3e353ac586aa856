using System.Buffers;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Pico.Server.Errors;
using Pico.Server.Limits;
using Pico.Server.Node;
using Pico.Server.Proxy.Errors;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Wire;
using Pico.Tunnel.Proxying;
using HttpMethod = Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http.HttpMethod;

namespace Pico.Server.Proxy.Connections;

/// <summary>Connection middleware in front of TLS. It answers plain HTTP, which TLS would close without a word: a page is redirected to https, all else is told.</summary>
/// <remarks>On the proxy port it also refuses SOCKS in clear, before the client has sent its token. TLS would wait for more bytes.</remarks>
internal sealed partial class PlainHttpAtTls(ProxyOptions options, TimeProvider time, ILogger<PlainHttpAtTls> logger)
{
    /// <summary>As long as Kestrel waits for a handshake.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>For the client to read the answer: closing with its content unread would reset the connection (RFC 9112 9.6).</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(1);

    private LogThrottle _throttle;

    /// <summary>The answer that refuses a greeting of SOCKS5 (RFC 1928, section 3).</summary>
    private static ReadOnlySpan<byte> NoAcceptableMethod => [Socks5.Version, 0xFF];

    /// <summary>Gives the connection to <paramref name="next"/>, unless it begins like a request of HTTP.</summary>
    public async Task OnConnectionAsync(ConnectionContext connection, ServerPort port, ConnectionDelegate next)
    {
        var scanner = default(HeadScanner);
        byte[]? head = null;
        var isSocks = false;
        if (await ConnectionPeeker.PeekAsync(connection.Transport.Input, Look, Patience, time) != PeekEnd.Decided)
            return;
        await (isSocks ? RefuseSocksAsync(connection) : head is null ? next(connection) : AnswerAsync(connection, port, head));

        long Look(ReadOnlySequence<byte> start)
        {
            if (!new SequenceReader<byte>(start).TryPeek(out var first))
                return -1;
            isSocks = port == ServerPort.Proxy && first == Socks5.Version;
            if (!char.IsAsciiLetterUpper((char)first))
                return 0;
            var status = scanner.Scan(start, options.MaxRequestHeadSize, out var length);
            if (status == HeadStatus.Incomplete)
                return -1;
            head = status == HeadStatus.Complete ? start.Slice(0, length).ToArray() : [];
            return start.Length;
        }
    }

    private async Task AnswerAsync(ConnectionContext connection, ServerPort port, byte[] head)
    {
        if (_throttle.TryTake(time))
            LogPlain(connection.RemoteEndPoint, port.Name);
        var output = connection.Transport.Output;
        // Probes take a redirect for health, and agents follow none.
        if (port.IsForClients && RedirectOf(head) is { } location)
            Encoding.Latin1.GetBytes($"HTTP/1.1 307 Temporary Redirect\r\nLocation: {location}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", output);
        else
            ProblemResponse.WriteHttp11(output, ProxyError.BadRequest, head.StartsWith("HEAD "u8), close: true, time.GetUtcNow(), problem: ProblemCase.WithoutTls);
        await CloseAsync(connection);
    }

    private Task RefuseSocksAsync(ConnectionContext connection)
    {
        if (_throttle.TryTake(time))
            LogSocks(connection.RemoteEndPoint);
        connection.Transport.Output.Write(NoAcceptableMethod);
        return CloseAsync(connection);
    }

    private async Task CloseAsync(ConnectionContext connection)
    {
        using var linger = new CancellationTokenSource(Linger, time);
        try
        {
            await connection.Transport.Output.FlushAsync(linger.Token);
            await connection.Transport.Input.CopyToAsync(Stream.Null, linger.Token);
        }
        catch (Exception exception) when (exception is OperationCanceledException || exception.IsConnectionEnd())
        {
            // The client has had its time.
        }
    }

    private static string? RedirectOf(byte[] head)
    {
        var request = new RequestHead(new HeaderList());
        if (request.Parse(head) != HeadStatus.Complete || request.Method is not (HttpMethod.Get or HttpMethod.Head) || request.IsUpgrade)
            return null;
        // Behind a proxy that speaks plain HTTP to this port, the redirect would lead here again.
        if (request.HasPassedProxy)
            return null;
        var target = request.Target;
        return request.Host.IsEmpty || !target.StartsWith("/"u8) || target.ContainsAnyExceptInRange((byte)'!', (byte)'~')
            ? null
            : $"https://{Encoding.Latin1.GetString(request.Host)}{Encoding.Latin1.GetString(target)}";
    }

    [LoggerMessage(2109, LogLevel.Information,
        "{RemoteEndPoint} sent plain HTTP to the {Port} port, which requires TLS. The client must use https:// or wss://.")]
    private partial void LogPlain(EndPoint? remoteEndPoint, string port);

    [LoggerMessage(2108, LogLevel.Information,
        "{RemoteEndPoint} sent unencrypted SOCKS5 to the proxy port, which requires TLS. The client must use CONNECT with an https:// proxy URL.")]
    private partial void LogSocks(EndPoint? remoteEndPoint);
}
