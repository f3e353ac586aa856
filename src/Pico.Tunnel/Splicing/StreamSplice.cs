using Pico.Tunnel.Protocol;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.Splicing;

/// <summary>
/// Joins two byte connections until both directions have ended:
/// <code>
///   a.Input ──1▶ b.WriteAsync ──▶ b's peer
///   b.Input ──1▶ a.WriteAsync ──▶ a's peer
/// </code>
/// (1) What was read is written from where it lies; it is given back when the other side has taken it, so a slow side slows the other down.
/// (2) The end of one direction is passed on as a half-close; the other direction lives on.
/// (3) A failure of either ends both, as a reset: never as an orderly end. So does silence in both directions for longer than allowed.
/// (4) What a service (b) sent before it broke is passed on first, as long as the client takes something now and then.
/// </summary>
public sealed class StreamSplice
{
    /// <summary>What is written at once under an idle time-out: a peer that takes so much within it, however slowly, is alive.</summary>
    private const int MaxPiece = 64 * 1024;

    private readonly SpliceEnd _a;
    private readonly SpliceEnd _b;
    private readonly TimeSpan _idleTimeout;
    private readonly TimeProvider _time;
    private readonly SpliceBytes? _bytes;
    private long _lastBytes; // timestamp
    private int _error;      // the StreamError that came first; 0 while there is none
    private volatile bool _readsB = true;
    private Task _back = Task.CompletedTask; // the pump from b to a

    private StreamSplice(SpliceEnd a, SpliceEnd b, TimeSpan idleTimeout, SpliceBytes? bytes, TimeProvider time)
    {
        (_a, _b, _idleTimeout, _bytes, _time) = (a, b, idleTimeout, bytes, time);
        _lastBytes = time.GetTimestamp();
    }

    /// <summary>
    /// Joins <paramref name="a"/> and <paramref name="b"/>. Never throws. Gives <see cref="StreamError.None"/> when both directions came to
    /// their orderly end, else what ended them; both are aborted then. The caller disposes of them.
    /// </summary>
    /// <param name="a">The client's side.</param>
    /// <param name="b">The service's.</param>
    /// <param name="idleTimeout">How long both may be silent; zero: for ever.</param>
    /// <param name="bytes">Where what passes is counted; null: nowhere.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Ends both, as <see cref="StreamError.Cancelled"/>.</param>
    public static async Task<StreamError> RunAsync(SpliceEnd a, SpliceEnd b, TimeSpan idleTimeout, SpliceBytes? bytes, TimeProvider time, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(a);
        ArgumentNullException.ThrowIfNull(b);
        ArgumentNullException.ThrowIfNull(time);
        var splice = new StreamSplice(a, b, idleTimeout, bytes, time);
        await using var cancellation = cancellationToken.UnsafeRegister(static s => ((StreamSplice)s!).Fail(StreamError.Cancelled), splice);
        var watch = splice.WatchIdleness();
        var there = splice.PumpAsync(a, b);
        splice._back = splice.PumpAsync(b, a);
        // Both pumps may stand still in waits for the other side, which a reset of this one would not end.
        a.OnBroken(static s => ((StreamSplice)s!).OnBroken(((StreamSplice)s)._a), splice);
        b.OnBroken(static s => ((StreamSplice)s!).OnBroken(((StreamSplice)s)._b), splice);
        await splice._back;
        await there;
        if (watch is not null)
            await watch.DisposeAsync();
        return (StreamError)splice._error;
    }

    private async Task PumpAsync(SpliceEnd from, SpliceEnd to)
    {
        var inUse = from; // the end that an exception comes from
        var (source, target) = (from.Watch, to.Watch);
        try
        {
            while (true)
            {
                var result = await from.Input.ReadAsync();
                NoteBytes();
                // 1: a piece at a time, so that the sender sees the pace of a slow reader.
                var piece = result.Buffer.Slice(0, Math.Min(result.Buffer.Length, _idleTimeout > TimeSpan.Zero ? MaxPiece : TunnelStream.FullPiece));
                var isLast = result.IsCompleted && piece.Length == result.Buffer.Length;
                if (from == _a)
                    _bytes?.Farewell.RecordClient(piece.Length, isLast);
                else
                    _bytes?.Farewell.RecordService(piece.Length);
                try
                {
                    if (!piece.IsEmpty)
                    {
                        _bytes?.Begin(from == _a, piece.FirstSpan);
                        inUse = to;
                        target?.RecordUse();
                        var writing = to.WriteAsync(piece);
                        using (source?.BeginWait(writing.IsCompleted))
                            await writing;
                        NoteBytes();
                        _bytes?.Add(from == _a, piece.Length);
                    }

                    inUse = from;
                }
                finally
                {
                    // Also after a failure: blocks that are still lent at a stream's end do not return to their pool.
                    from.Input.AdvanceTo(inUse == from ? piece.End : result.Buffer.End);
                }

                if (!isLast)
                    continue;
                inUse = to;
                to.CompleteOutput(); // 2
                if (from != _b)
                {
                    _bytes?.HasFirstSideEnded = true;
                    return;
                }

                _bytes?.HasSecondSideEnded = true;
                EndAfterBreak();
                return;
            }
        }
        catch (Exception) when (HasMore(to))
        {
            // 4: the other pump ends both.
        }
        catch (Exception exception)
        {
            Fail(exception is StreamException broken ? OfBreak(broken.Error) : StreamError.ServiceReset, inUse); // 3
        }
        finally
        {
            if (from == _b)
                _readsB = false;
        }
    }

    /// <summary>
    /// True if <paramref name="end"/> is a service's that broke, but what it sent before is still being passed on. What a lost client sent is not: its service may take nothing, for ever.
    /// </summary>
    private bool HasMore(SpliceEnd end) => end == _b && _readsB && end.Error is StreamError.ServiceReset or StreamError.TunnelLost;

    private void NoteBytes() => Volatile.Write(ref _lastBytes, _time.GetTimestamp());

    private static StreamError OfBreak(StreamError error) => error == StreamError.TunnelLost ? StreamError.ServiceReset : error;

    private void OnBroken(SpliceEnd end)
    {
        if (HasMore(end))
            _ = EndStandstillAsync();
        else
            Fail(OfBreak(end.Error), end);
    }

    /// <summary>Without an idle time-out, a client that takes nothing would else keep its connection for ever, though nobody serves it any more.</summary>
    private async Task EndStandstillAsync()
    {
        await (_a.IsTunnelStream ? WhenWritesStopAsync() : _a.WhenTakenAsync(_back));
        if (!_back.IsCompleted)
            Fail(StreamError.IdleTimeout);
    }

    /// <summary>For a client behind <c>forward</c> or another node. Only credit shows here that it reads, and that of a slow one comes minutes apart.</summary>
    private async Task WhenWritesStopAsync()
    {
        for (var seen = long.MinValue; !_back.IsCompleted && seen != Volatile.Read(ref _lastBytes);)
        {
            seen = Volatile.Read(ref _lastBytes);
            await _back.WaitAsync(TcpState.MaxUnobservedWait, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>A service may end its output and break after that, while the rest is still being passed on: nobody else ends the client's direction then.</summary>
    private void EndAfterBreak()
    {
        // In this order: a break that comes after the look finds that nothing is being passed on.
        _readsB = false;
        if (_b.Error is not StreamError.None and var error)
            Fail(OfBreak(error));
    }

    private void Fail(StreamError error, SpliceEnd? broken = null)
    {
        var isFirst = Interlocked.CompareExchange(ref _error, (int)error, (int)StreamError.None) == (int)StreamError.None;
        if (isFirst && broken == _a)
            _bytes?.HasFirstSideBroken = true;
        _a.Abort(error);
        _b.Abort(error);
    }

    // Looked at four times in the allowed time, so that bytes cost a time stamp and no timer.
    private ITimer? WatchIdleness() => _idleTimeout <= TimeSpan.Zero
        ? null
        : _time.CreateTimer(static s => ((StreamSplice)s!).Look(), this, _idleTimeout / 4, _idleTimeout / 4);

    private void Look()
    {
        if (_time.GetElapsedTime(Volatile.Read(ref _lastBytes)) >= _idleTimeout)
            Fail(StreamError.IdleTimeout);
    }
}
