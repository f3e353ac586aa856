using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Splicing;

/// <summary>
/// The pump of server, agent and <c>forward</c>. It moves the bytes of an <see cref="EndPair"/> in both directions at once, and the pair says how they end.
/// <code>
///   from ─1▶ read ─2▶ write to the other end, from where the bytes lie ─3▶ give them back ─4▶ at the end, half-close
/// </code>
/// Bytes are given back only when the other end has taken them. So a slow end slows the other down, and the pump has no buffer.
/// </summary>
public static class StreamSplice
{
    /// <summary>What is written at once under an idle time-out: a peer that takes so much within it, however slowly, is alive.</summary>
    private const int MaxTimedPiece = 64 * 1024;

    /// <summary>Runs until both directions have ended, and gives <see cref="EndPair.Error"/>. Never throws. The caller disposes of the ends.</summary>
    /// <param name="pair">The two ends.</param>
    /// <param name="cancellationToken">Ends both, as <see cref="StreamError.Cancelled"/>.</param>
    public static async Task<StreamError> RunAsync(EndPair pair, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(pair);
        await using var cancellation = cancellationToken.UnsafeRegister(static pair => ((EndPair)pair!).Fail(StreamError.Cancelled), pair);
        await using var idleness = pair.WatchIdleness();
        pair.ClientPump = PumpAsync(pair, pair.Client, pair.Service);
        var back = PumpAsync(pair, pair.Service, pair.Client);
        pair.WatchBreaks(back);
        await pair.ClientPump;
        using (back.IsCompleted ? default : pair.WatchWaitingClient())
            await back;
        await pair.PendingReset; // otherwise the caller would close the service in order
        return pair.Error;
    }

    private static async Task PumpAsync(EndPair pair, ISpliceEnd from, ISpliceEnd to)
    {
        var isClients = from == pair.Client;
        var most = pair.IdleTimeout > TimeSpan.Zero ? MaxTimedPiece : int.MaxValue;
        var inUse = from; // the end that an exception comes from
        Exception? hiddenBreak = null;
        try
        {
            for (var isLast = false; !isLast;)
            {
                var result = await from.ReadAsync(); // 1
                // A piece at a time, so that the sender sees the pace of a slow reader.
                var piece = result.Buffer.Slice(0, Math.Min(result.Buffer.Length, Math.Min(most, to.MaxWrite)));
                isLast = result.IsCompleted && piece.Length == result.Buffer.Length;
                if (isLast)
                    hiddenBreak = await from.FindBreakAsync();
                pair.RecordRead(isClients, piece, isLast && hiddenBreak is null);
                try
                {
                    if (piece.IsEmpty)
                        continue;
                    inUse = to;
                    var writing = to.WriteAsync(piece); // 2
                    using (writing.IsCompleted ? default : pair.BeginWait(from))
                        await writing;
                    inUse = from;
                    pair.RecordWritten(isClients, piece.Length);
                }
                finally
                {
                    // Also after a failure: blocks that are still lent at a stream's end do not return to their pool.
                    from.Advance(inUse == from ? piece : piece.Slice(0, 0)); // 3
                }
            }

            inUse = to;
            if (hiddenBreak is null)
                pair.PassEnd(to); // 4
            else
                pair.RecordFailure(to, from, hiddenBreak);
        }
        catch (Exception exception)
        {
            pair.RecordFailure(to, inUse, exception);
        }
    }
}
