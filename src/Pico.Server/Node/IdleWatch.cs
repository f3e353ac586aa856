namespace Pico.Server.Node;

/// <summary>Finds out for how long a session has been idle, from its count of bytes at each look. One thread at a time.</summary>
internal struct IdleWatch
{
    private long? _bytes;
    private TimeSpan _usedAt;

    /// <summary>For how long the looks have found the same count. Null stands for a session that is in use whatever its count is.</summary>
    public TimeSpan Look(long? bytes, TimeSpan now)
    {
        if (bytes is null || bytes != _bytes)
            _usedAt = now;
        _bytes = bytes;
        return now - _usedAt;
    }
}
