namespace Pico.Tunnel.Relaying;

/// <summary>Why a receive buffer should grow.</summary>
public enum BufferNeed
{
    /// <summary>A distant client has connected, and may never upload.</summary>
    Possible,

    /// <summary>A request's body fills it.</summary>
    Request,

    /// <summary>A long transfer waits for it, so that it is worth taking memory from others.</summary>
    Transfer,
}

/// <summary>The memory from which the receive buffers of a server's clients grow. Thread-safe.</summary>
public interface IReceiveBufferPool
{
    /// <summary>Lends up to <paramref name="bytes"/>, and returns how many.</summary>
    /// <param name="bytes">What the buffer should grow by.</param>
    /// <param name="need">Why.</param>
    int Borrow(int bytes, BufferNeed need);

    /// <summary>Takes <paramref name="bytes"/> back. A negative number means that the kernel has given a buffer more than was lent.</summary>
    void Release(int bytes);
}
