using System.IO.Pipelines;
using System.Net.Sockets;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.Relaying;

/// <summary>
/// Detects that a client has left while waiting for a tunnel, an agent or a service, so that Pico does not connect in vain.
/// A client has left if it resets, or sends a late FIN without any data. A client that half-closes at once still wants an answer.
/// The watch consumes no byte. Nobody else may read the connection until it is disposed of.
/// </summary>
public sealed class WaitingClient : IAsyncDisposable
{
    /// <summary>A FIN within this time is a half-close. TCP shows the same FIN for a client that gives up, but that comes later.</summary>
    public static readonly TimeSpan HalfCloseTime = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The delay before watching starts. Most waits are shorter, and cost only a timer.
    /// A reset must overtake the client's next connection, because some devices take only one connection at a time.
    /// </summary>
    private static readonly TimeSpan FirstLook = TimeSpan.FromMilliseconds(50);

    /// <summary>Polling is needed, because no event signals a reset that follows unread bytes or a FIN.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly CancellationTokenSource _left;
    private readonly Lock _lock = new();
    private readonly ITimer _firstLook;
    private CancellationTokenSource? _over; // null until watching starts; _lock guards this and the next two
    private Task? _watching;
    private bool _isDisposed;

    /// <summary>Begins to watch.</summary>
    /// <param name="socket">The client's connection.</param>
    /// <param name="peek">Peeks at the client's input; null to peek at the socket directly.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Fires <see cref="Token"/> too.</param>
    public WaitingClient(Socket socket, ClientPeek? peek, TimeProvider time, CancellationToken cancellationToken)
    {
        _left = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Token = _left.Token;
        var began = time.GetTimestamp();
        _firstLook = time.CreateTimer(_ => Begin(socket, peek, began, time), null, FirstLook, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Fires when the client has left.</summary>
    public CancellationToken Token { get; }

    /// <summary>
    /// True if the client has left. Check it even after a successful wait, because the watch consumes the reset, and the next read would show EOF.
    /// </summary>
    public bool HasLeft { get; private set; }

    /// <summary>A <see cref="ClientPeek"/> at <paramref name="input"/>.</summary>
    public static ClientPeek PeekAt(PipeReader input) => async cancellationToken =>
    {
        var read = await input.ReadAsync(cancellationToken);
        var isEnd = read.IsCompleted && read.Buffer.IsEmpty;
        input.AdvanceTo(read.Buffer.Start);
        return isEnd;
    };

    /// <summary>Ends the watch. <see cref="HasLeft"/> is final afterwards.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_lock)
            _isDisposed = true;
        _firstLook.Dispose();
        if (_over is not null)
        {
            await _over.CancelAsync();
            await _watching!;
            _over.Dispose();
        }

        _left.Dispose();
    }

    private static async ValueTask<bool> PeekAsync(Socket socket, CancellationToken cancellationToken)
    {
        do
            await socket.ReceiveAsync(Memory<byte>.Empty, SocketFlags.None, cancellationToken);
        while (!socket.Poll(TimeSpan.Zero, SelectMode.SelectRead));
        return socket.Available == 0;
    }

    private void Begin(Socket socket, ClientPeek? peek, long began, TimeProvider time)
    {
        lock (_lock)
        {
            if (_isDisposed)
                return;
            _over = new CancellationTokenSource();
            _watching = WatchAsync(socket, peek, began, time, _over.Token);
        }
    }

    private async Task WatchAsync(Socket socket, ClientPeek? peek, long began, TimeProvider time, CancellationToken over)
    {
        try
        {
            var peeking = peek?.Invoke(over) ?? PeekAsync(socket, over);
            // A busy process may start watching late. A FIN that is already there may have arrived within HalfCloseTime, so treat it as a half-close.
            var mayBeEarly = peeking.IsCompleted;
            var hasGivenUp = await peeking && !mayBeEarly && time.GetElapsedTime(began) > HalfCloseTime;
            while (!hasGivenUp && !TcpState.IsKnownToBeOver(socket))
                await Task.Delay(PollInterval, time, over);
        }
        catch (OperationCanceledException) when (over.IsCancellationRequested)
        {
            return;
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or OperationCanceledException)
        {
            // The connection is broken.
        }

        HasLeft = true;
        await _left.CancelAsync();
    }
}

/// <summary>Waits for a client's input without consuming it. Returns true for EOF without data. Throws if the connection breaks.</summary>
public delegate ValueTask<bool> ClientPeek(CancellationToken cancellationToken);
