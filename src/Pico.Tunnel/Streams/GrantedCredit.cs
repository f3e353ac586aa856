namespace Pico.Tunnel.Streams;

/// <summary>Counts the bytes that a stream's peer was allowed to send, and those that it has sent.</summary>
/// <param name="first">The window that the stream began with.</param>
internal struct GrantedCredit(int first)
{
    private long _granted = first; // guarded by the lock Sender.Gate
    private long _received; // only the tunnel's read loop changes it

    /// <summary>All payload bytes that have arrived. Thread-safe.</summary>
    public readonly long Received => Volatile.Read(in _received);

    /// <summary>The bytes that the peer may still send. Only the tunnel's read loop may ask.</summary>
    public readonly int Unused => (int)(Volatile.Read(in _granted) - _received);

    /// <summary>Counts received payload, on the tunnel's read loop. Returns false if it is more than was granted.</summary>
    public bool TryReceive(int bytes)
    {
        _received += bytes;
        return _received <= Volatile.Read(ref _granted);
    }

    /// <summary>Adds credit, or removes it if <paramref name="credit"/> is negative. The caller holds the lock <c>Sender.Gate</c>.</summary>
    public void Add(int credit) => Volatile.Write(ref _granted, _granted + credit);
}
