using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Connections;
using Pico.Server.Relays;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Proxying;

namespace Pico.Server.Tcp;

/// <summary>
/// A client's connection to a port of this node, with or without TLS, on its way to a TCP endpoint. It may begin with a request of SOCKS5 or
/// HTTP CONNECT, which then gets an answer. No method throws because of what the client does.
/// </summary>
internal sealed class PortClient
{
    /// <summary>How long a client may take to receive an answer, and after a refusal to close its side.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    private readonly ConnectionContext _connection;
    private readonly ProxyOptions _options;
    private readonly TimeProvider _time;
    private readonly SocketClient _socket;
    private ProxyClient? _proxy; // set once a request is read

    /// <summary>Takes over <paramref name="connection"/>, of which nothing has been consumed.</summary>
    public PortClient(ConnectionContext connection, ProxyOptions options, TimeProvider time)
    {
        (_connection, _options, _time) = (connection, options, time);
        _socket = new SocketClient(connection, connection.Features.GetRequiredFeature<IConnectionSocketFeature>().Socket, time);
    }

    /// <summary>True if the client has begun a request of SOCKS.</summary>
    public bool SpeaksSocks => _proxy is { SpeaksSocks: true };

    /// <summary>
    /// Reads a request of SOCKS5 or HTTP CONNECT; null if the client leaves or is too slow. A request that has a refusal has been answered,
    /// and the connection is over.
    /// </summary>
    /// <param name="admit">Judges the client's login; null if it needs none.</param>
    /// <param name="timeout">The time for the whole request; zero for no limit.</param>
    /// <param name="cancellationToken">Ends the wait for the request.</param>
    public async Task<ProxyRequest?> ReadRequestAsync(Func<ProxyLogin, ValueTask<bool>>? admit, TimeSpan timeout, CancellationToken cancellationToken)
    {
        _proxy = new ProxyClient(_socket);
        using var timer = new CancellationTokenSource(timeout > TimeSpan.Zero ? timeout : Timeout.InfiniteTimeSpan, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellationToken);
        try
        {
            var request = await _proxy.ReadRequestAsync(admit, either.Token);
            if (request?.Refusal is { } refusal)
                await CloseWithAsync(refusal.Answer);
            return request;
        }
        catch (Exception e) when (IsEnd(e))
        {
            return null;
        }
    }

    /// <summary>Ends the connection of a client that gets no stream. One that has sent a request gets an answer, and any other a reset.</summary>
    /// <param name="reply">What the client is told.</param>
    /// <param name="text">A sentence in ASCII for a client of HTTP, in place of the usual one.</param>
    /// <param name="code">Its <c>x-pico-error</c>, in place of the usual one.</param>
    public Task RefuseAsync(ProxyReply reply, string? text = null, string? code = null)
    {
        if (_proxy is not null)
            return CloseWithAsync(_proxy.Answer(reply, text, code));
        _socket.Abort(StreamError.Cancelled);
        return Task.CompletedTask;
    }

    /// <summary>
    /// Tells a client that has sent a request that its connection is open. If that fails, the connection is aborted, and its next handler ends at once.
    /// </summary>
    public async Task AcceptAsync()
    {
        if (_proxy is null)
            return;
        using var timer = new CancellationTokenSource(AnswerTimeout, _time);
        await _proxy.SendAsync(_proxy.Answer(ProxyReply.Connected), timer.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Answers the request, if there was one, and joins the client with <paramref name="relayed"/> until both directions have ended.</summary>
    public async Task RunAsync(Relay relay, RelayedStream relayed, CancellationToken cut)
    {
        // With TLS, the last bytes and the close may still be in the transport after the splice has finished.
        using var last = relayed.Caller.Work?.LastBytes.Add(() => !_socket.Closing.IsCompleted);
        await AcceptAsync();
        _socket.SetDestination(relayed.Connected.Stream!);
        await relay.RunAsync(_socket, relayed, cut);
        await FinishAsync();
    }

    private static bool IsEnd(Exception exception) => exception is OperationCanceledException || exception.IsConnectionEnd();

    private async Task CloseWithAsync(byte[] answer)
    {
        using var timer = new CancellationTokenSource(AnswerTimeout, _time);
        try
        {
            await _proxy!.SendAsync(answer, timer.Token);
            _socket.CompleteOutput();

            // A close with unread bytes is a reset, which can overtake the answer. So read until the client closes.
            for (var isOver = false; !isOver;)
            {
                var read = await _socket.ReadAsync(timer.Token);
                _socket.Advance(read.Buffer);
                isOver = read.IsCompleted || read.IsCanceled;
            }
        }
        catch (Exception e) when (IsEnd(e))
        {
            // The client has had its chance to read the answer.
        }

        await FinishAsync();
    }

    private async Task FinishAsync()
    {
        if (_socket.HasTls)
        {
            new ClientTail(_connection, _options.IdleTimeout, _time).WatchClose();
            await _socket.Closing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await _socket.WhenResetAsync();
    }
}
