using System.Buffers;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Pico.TestSupport;

/// <summary>
/// A long path in user space, for a <see cref="TcpRelay"/>. Each piece gets the time at which its last byte would leave such a line,
/// so a late timer delays one piece and never adds up. A direction holds what the line itself would, and a short queue before it.
/// Beyond that, and when the receiver does not take what arrives, the sender is held up.
/// </summary>
public sealed record DelayedPath(TimeSpan RoundTrip, long BitsPerSecond)
{
    private const int PieceSize = 128 * 1024;

    private static readonly TimeSpan QueueTime = TimeSpan.FromMilliseconds(5);
    private static readonly TimeProvider Time = TimeProvider.System;

    /// <summary>Gives what <paramref name="from"/> receives to <paramref name="deliver"/> when it is due, until the sender ends or either fails.</summary>
    internal async Task CarryAsync(Socket from, Func<ReadOnlyMemory<byte>, Task> deliver)
    {
        var line = Channel.CreateBounded<Piece>(Math.Max(16, (int)(RoundTrip.TotalSeconds * BitsPerSecond / 4 / PieceSize)));
        _ = ReceiveAsync(from, line.Writer).ContinueWith(receiving => line.Writer.TryComplete(receiving.Exception), TaskScheduler.Default);
        await foreach (var piece in line.Reader.ReadAllAsync())
        {
            await WaitAsync(piece.Due);
            await deliver(piece.Buffer.AsMemory(0, piece.Count));
            ArrayPool<byte>.Shared.Return(piece.Buffer);
        }
    }

    private static long ToTimestamps(TimeSpan time) => (long)(time.TotalSeconds * Time.TimestampFrequency);

    private static async ValueTask WaitAsync(long timestamp)
    {
        // A timer can fire a few milliseconds early.
        while (Time.GetElapsedTime(Time.GetTimestamp(), timestamp) is { TotalMilliseconds: >= 1 } wait)
            await Task.Delay(wait, Time);
    }

    private async Task ReceiveAsync(Socket from, ChannelWriter<Piece> line)
    {
        var lineFree = Time.GetTimestamp();
        int count;
        do
        {
            // A sender that is faster than the line waits here, as before a full router; so the queue adds little to the delay.
            await WaitAsync(lineFree - ToTimestamps(QueueTime));
            await from.ReceiveAsync(Memory<byte>.Empty);
            var buffer = ArrayPool<byte>.Shared.Rent(PieceSize);
            count = await from.ReceiveAsync(buffer.AsMemory());
            lineFree = Math.Max(lineFree, Time.GetTimestamp()) + (8L * count * Time.TimestampFrequency / BitsPerSecond);
            await line.WriteAsync(new(buffer, count, lineFree + ToTimestamps(RoundTrip / 2)));
        }
        while (count > 0);
    }

    /// <summary>Bytes on the line, and the timestamp at which the last of them arrives. An empty piece is the end.</summary>
    private readonly record struct Piece(byte[] Buffer, int Count, long Due);
}
