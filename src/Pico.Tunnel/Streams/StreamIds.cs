using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Streams;

/// <summary>The stream IDs that both sides of a tunnel have used. Each side counts upwards, and uses no ID twice.</summary>
/// <param name="isClient">The client of a connection uses odd IDs.</param>
internal struct StreamIds(bool isClient)
{
    /// <summary>At this stream ID the peer is asked to replace the tunnel. Half a million IDs remain to use in the meantime.</summary>
    private const uint LastIds = int.MaxValue - (1 << 20);

    private uint _nextId = isClient ? 1u : 2u; // changes under the lock Sender.Gate
    private uint _lastPeerId; // owned by the tunnel's reader

    /// <summary>True if this side can open another stream.</summary>
    public bool HasNext => Volatile.Read(ref _nextId) <= int.MaxValue;

    /// <summary>True once the tunnel should be replaced.</summary>
    public readonly bool AreRunningOut => _nextId >= LastIds;

    /// <summary>Takes this side's next ID.</summary>
    public uint TakeNext()
    {
        var id = _nextId;
        _nextId += 2;
        return id;
    }

    /// <summary>Records the ID of the peer's OPEN. One that is out of order is a protocol violation.</summary>
    public void RecordOpen(uint id)
    {
        if (!IsFromPeer(id) || id <= _lastPeerId || id > int.MaxValue)
            throw new ProtocolViolationException($"OPEN uses stream {id} after stream {_lastPeerId}");
        _lastPeerId = id;
    }

    /// <summary>True if the stream is open, or may have been.</summary>
    public bool WasUsed(uint id)
    {
        var last = IsFromPeer(id) ? _lastPeerId : Volatile.Read(ref _nextId) - 1;
        return id != 0 && id <= last;
    }

    /// <summary>True if the peer opens the streams with such IDs.</summary>
    public readonly bool IsFromPeer(uint id) => ((id ^ _nextId) & 1) != 0;
}
