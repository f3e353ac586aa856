using System.Buffers.Binary;

namespace Pico.Tunnel.Splicing;

/// <summary>What passed a splice, in each direction. To be read at any time.</summary>
public sealed class SpliceBytes
{
    private long _there;
    private long _back;
    private volatile bool _awaitsAnswer;
    private bool _writesThere;
    private bool _writesBack;

    /// <summary>True while bytes wait for a side to take them.</summary>
    public bool IsWriting => Volatile.Read(ref _writesThere) || Volatile.Read(ref _writesBack);

    /// <summary>True if the last bytes went from the first side to the second.</summary>
    public bool AwaitsAnswer => _awaitsAnswer;

    /// <summary>From the first side to the second.</summary>
    public long There => Volatile.Read(ref _there);

    /// <summary>From the second side to the first.</summary>
    public long Back => Volatile.Read(ref _back);

    /// <summary>The first eight bytes from the second side, big-endian; 0 unless they came in one piece.</summary>
    public ulong FirstBack { get; private set; }

    // Called before the write, since the answer can overtake the end of that call.
    internal void Begin(bool isThere, ReadOnlySpan<byte> start)
    {
        if (!isThere && _back == 0 && BinaryPrimitives.TryReadUInt64BigEndian(start, out var first))
            FirstBack = first;
        _awaitsAnswer = isThere;
        Volatile.Write(ref isThere ? ref _writesThere : ref _writesBack, true);
    }

    // Each direction has one pump.
    internal void Add(bool isThere, long bytes)
    {
        ref var count = ref isThere ? ref _there : ref _back;
        Volatile.Write(ref count, count + bytes);
        Volatile.Write(ref isThere ? ref _writesThere : ref _writesBack, false);
    }
}
