namespace Pico.Server.Limits.Memory;

/// <summary>What one idle keep-alive connection would free by closing. The default value stands for a connection with a running request.</summary>
/// <param name="Reservations">The cost of its reservations.</param>
/// <param name="Buffers">The growth of its receive buffer.</param>
/// <param name="IsClosing">True if it has been asked to close.</param>
internal readonly record struct IdleMemory(long Reservations, long Buffers, bool IsClosing)
{
    /// <summary>All that it would free.</summary>
    public long Total => Reservations + Buffers;

    /// <summary>What it is about to free.</summary>
    public long Closing => IsClosing ? Total : 0;
}
