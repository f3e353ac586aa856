namespace Pico.Server.Node;

/// <summary>Measures how long a connection has been idle by polling its byte count. Not thread-safe.</summary>
internal struct IdleWatch
{
    private long? _bytes;
    private TimeSpan _usedAt;

    /// <summary>Returns how long the byte count has been unchanged. Pass null for a connection that is busy regardless of its count.</summary>
    public TimeSpan Measure(long? bytes, TimeSpan now)
    {
        if (bytes is null || bytes != _bytes)
            _usedAt = now;
        _bytes = bytes;
        return now - _usedAt;
    }
}
