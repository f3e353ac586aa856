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
}
