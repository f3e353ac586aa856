using System.IO.Pipelines;
using System.Net.Sockets;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.Relaying;

/// <summary>
/// Watches a client that waits for a tunnel, an agent or a service, so that Pico connects for nobody who has left.
/// A client has left if it resets, or if its FIN comes late and without a byte. One that half-closes at once still wants an answer.
/// The watch consumes no byte. Nobody else may read the connection until it is disposed of.
/// </summary>
public sealed class WaitingClient : IAsyncDisposable
{
    /// <summary>A FIN within this time is a half-close. TCP shows the same FIN for a client that gives up, but that comes later.</summary>
    public static readonly TimeSpan HalfCloseTime = TimeSpan.FromMilliseconds(500);

    /// <summary>Most waits are shorter, and so cost only a timer.</summary>
    private static readonly TimeSpan FirstLook = TimeSpan.FromMilliseconds(50);

    /// <summary>No event tells of a reset behind unread bytes or a FIN.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly CancellationTokenSource _left;
    private readonly Lock _lock = new();
    private readonly ITimer _firstLook;
    private CancellationTokenSource? _over; // null until the first look; under _lock, as the next two
    private Task? _watching;
    private bool _isDisposed;

    /// <summary>Begins to watch.</summary>
    /// <param name="socket">The client's connection.</param>
    /// <param name="peek">Looks at what comes next, where that is not read straight from the socket.</param>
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
    /// True if it has left. Ask also after a wait that succeeded: the watch has taken the reset, and the next read would show an orderly end.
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
            var mayBeEarly = peeking.IsCompleted; // a busy process takes its first look late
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

/// <summary>Waits until a client sends something, and consumes none of it. True if that is its end, without a byte. Throws if the connection breaks.</summary>
public delegate ValueTask<bool> ClientPeek(CancellationToken cancellationToken);
