using System.Diagnostics.CodeAnalysis;

namespace Pico.Tunnel.Connections;

/// <summary>Streams that wait for room in a batch, first in, first out. The links lie in the streams, so it allocates nothing. Guarded by the gate.</summary>
internal struct StreamQueue
{
    private TunnelStream? _first;
    private TunnelStream? _last;

    /// <summary>True if no stream waits.</summary>
    public readonly bool IsEmpty => _first is null;

    /// <summary>How many streams wait.</summary>
    public int Count { get; private set; }

    /// <summary>Adds a stream that is in no queue.</summary>
    public void Enqueue(TunnelStream stream)
    {
        stream.IsQueued = true;
        Count++;
        if (_last is null)
            _first = stream;
        else
            _last.NextQueued = stream;
        _last = stream;
    }

    /// <summary>The same, ahead of all others.</summary>
    public void Prepend(TunnelStream stream)
    {
        stream.IsQueued = true;
        Count++;
        stream.NextQueued = _first;
        _first = stream;
        _last ??= stream;
    }

    /// <summary>Takes the stream that is next.</summary>
    public bool TryDequeue([NotNullWhen(true)] out TunnelStream? stream)
    {
        stream = _first;
        if (stream is null)
            return false;
        _first = stream.NextQueued;
        if (_first is null)
            _last = null;
        stream.NextQueued = null;
        stream.IsQueued = false;
        Count--;
        return true;
    }
}
