using Pico.Tunnel.Streams;

namespace Pico.Tunnel;

/// <summary>Operations common to streams and sessions.</summary>
public static class ByteStreamExtensions
{
    /// <summary>
    /// Returns a token that is cancelled when the stream breaks.
    /// This and <see cref="Splicing.ISpliceEnd.OnBroken"/> share one callback, so the later call wins.
    /// </summary>
    public static CancellationToken CancelWhenBroken(this IByteStream stream)
    {
        ArgumentNullException.ThrowIfNull(stream);
        // The source is never disposed of, because the callback may come at any time. It holds no timer.
        var broken = new CancellationTokenSource();
        stream.OnBroken(static source => ((CancellationTokenSource)source!).Cancel(), broken);
        return broken.Token;
    }

    /// <summary>Reads <paramref name="stream"/> to its end, and drops the bytes.</summary>
    internal static async Task DiscardAsync(this TunnelStream stream)
    {
        for (var isOver = false; !isOver;)
        {
            var result = await stream.Input.ReadAsync();
            stream.Input.AdvanceTo(result.Buffer.End);
            isOver = result.IsCompleted;
        }
    }
}
