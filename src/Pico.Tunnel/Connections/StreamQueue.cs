using System.Diagnostics.CodeAnalysis;

namespace Pico.Tunnel.Connections;

/// <summary>A FIFO queue of streams that wait for space in a batch. It is intrusive, to avoid allocations. Callers lock <c>TunnelSender.Gate</c>.</summary>
internal struct StreamQueue
{
    private TunnelStream? _first;
    private TunnelStream? _last;

    public readonly bool IsEmpty => _first is null;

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

    /// <summary>Adds a stream that is in no queue, ahead of all others.</summary>
    public void Prepend(TunnelStream stream)
    {
        stream.IsQueued = true;
        Count++;
        stream.NextQueued = _first;
        _first = stream;
        _last ??= stream;
    }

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
