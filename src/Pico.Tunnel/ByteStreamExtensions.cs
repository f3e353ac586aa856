using Pico.Tunnel.Streams;

namespace Pico.Tunnel;

/// <summary>What streams and sessions can do alike.</summary>
public static class ByteStreamExtensions
{
    /// <summary>
    /// A token that is cancelled when the stream breaks. It replaces an <see cref="Splicing.ISpliceEnd.OnBroken"/> callback, and the reverse.
    /// </summary>
    public static CancellationToken CancelWhenBroken(this IByteStream stream)
    {
        ArgumentNullException.ThrowIfNull(stream);
        // Not disposed of: the callback may come at any time, and there is no timer in it.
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
