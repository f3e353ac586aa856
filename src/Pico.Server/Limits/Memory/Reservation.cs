namespace Pico.Server.Limits.Memory;

/// <summary>The most that something holds without borrowing, even if it stalls in both directions. A stream's reservation adds to its connection's.</summary>
/// <param name="Heap">The bytes in the managed heap.</param>
/// <param name="Native">The bytes in the kernel and in the TLS library.</param>
internal readonly record struct Reservation(long Heap, long Native)
{
    /// <summary>
    /// A client's connection. Even between two requests, its socket can hold the unsent end of a response: the low-water mark, and one packet of 64 KiB.
    /// </summary>
    public static Reservation Connection { get; } = InKiB(heap: 14, native: 72);

    /// <summary>What TLS adds to a connection.</summary>
    public static Reservation Tls { get; } = InKiB(heap: 8, native: 40);

    /// <summary>What HTTP/2 adds to a connection: its tables, and the frames that wait for a client that does not read.</summary>
    public static Reservation Http2 { get; } = InKiB(heap: 80, native: 0);

    /// <summary>What a forwarder's tunnel adds to a connection: a batch, and what the kernel holds of earlier ones.</summary>
    public static Reservation ForwardTunnel { get; } = InKiB(heap: 128, native: 128);

    /// <summary>An agent's connection, or an unfinished request at the upstream or admin port.</summary>
    public static Reservation Agent { get; } = InKiB(heap: 24, native: 40);

    /// <summary>A stream on a socket that is read directly: the least window in small blocks, one read, and the least receive buffer.</summary>
    public static Reservation SocketStream { get; } = InKiB(heap: 24, native: 32);

    /// <summary>A request or stream behind Kestrel's transport, which also holds a piece of the response, and reads ahead.</summary>
    public static Reservation PipedStream { get; } = InKiB(heap: 72, native: 32);

    /// <summary>What TLS adds to a stream: a record in each direction.</summary>
    public static Reservation TlsRecords { get; } = InKiB(heap: 48, native: 0);

    /// <summary>A stream from a forwarder or another server: the least windows of two tunnels.</summary>
    public static Reservation RelayedStream { get; } = InKiB(heap: 56, native: 0);

    /// <summary>A stream to a service that waits in its pool for the next request.</summary>
    public static Reservation IdleStream { get; } = InKiB(heap: 4, native: 0);

    /// <summary>An HTTP/2 request to an HTTP/1.1 service: the least window, Kestrel's copy of it, and the start of the body, kept for a retry.</summary>
    public static Reservation Http2Request { get; } = InKiB(heap: 136, native: 0);

    /// <summary>A request to an HTTP/2 service: the least window in .NET's client, YARP's buffer, Kestrel's copy of that, and the start of the body.</summary>
    public static Reservation Http2Call { get; } = InKiB(heap: 208, native: 0);

    /// <summary>An HTTP/2 stream that has its response, and that Kestrel keeps because its client has not ended it.</summary>
    public static Reservation AnsweredStream { get; } = InKiB(heap: 8, native: 0);

    /// <summary>All of its bytes.</summary>
    public long Total => Heap + Native;

    /// <summary>The same bytes, for a connection inside a tunnel. Windows and pipes take the place of its socket's buffers.</summary>
    public Reservation WithoutSocket => new(Total, 0);

    public static Reservation operator +(Reservation one, Reservation other) => new(one.Heap + other.Heap, one.Native + other.Native);

    private static Reservation InKiB(int heap, int native) => new(heap * 1024L, native * 1024L);
}
