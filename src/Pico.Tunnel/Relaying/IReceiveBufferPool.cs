namespace Pico.Tunnel.Relaying;

/// <summary>The memory from which the receive buffers of a server's clients grow. Thread-safe.</summary>
public interface IReceiveBufferPool
{
    /// <summary>Lends up to <paramref name="bytes"/>, and returns how many.</summary>
    /// <param name="bytes">What the buffer should grow by.</param>
    /// <param name="isTransfer">True if a long transfer waits for it, so that it is worth taking memory from others.</param>
    int Borrow(int bytes, bool isTransfer);

    /// <summary>Takes <paramref name="bytes"/> back. A negative number means that the kernel has given a buffer more than was lent.</summary>
    void Release(int bytes);
}
