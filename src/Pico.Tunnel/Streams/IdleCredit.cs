namespace Pico.Tunnel.Streams;

/// <summary>
/// When the sender of a stream gives credit back, and how much. Pure: it is asked at regular times.
/// A stream is idle if its first window would have been enough since the last look. So a trickle of keep-alives holds no credit either.
/// An idle stream keeps its first window. If the peer has asked for credit, it keeps only what it has sent since the last look, or the least window.
/// </summary>
/// <param name="first">The window that the stream began with.</param>
internal struct IdleCredit(int first)
{
    /// <summary>What a stream keeps after RECLAIM.</summary>
    public const int Least = 16 * 1024;

    private const long NotSeen = -1;

    private long _writtenAtLook;
    private bool _isWatched;
    private bool _isReclaimed;

    /// <summary>The window that the stream began with. The opener learns it from ACCEPT.</summary>
    public int First { get; set; } = first;

    /// <summary>Credit has come. True if the stream has to be looked at from now on, until <see cref="Poll"/> gives a number.</summary>
    public bool BeginWatch(long sendWindow) => sendWindow > First && First != 0 && TryBeginWatch();

    /// <summary>The peer asks for credit. The result is that of <see cref="BeginWatch"/>.</summary>
    public bool BeginReclaim()
    {
        _isReclaimed = true;
        return TryBeginWatch();
    }

    /// <summary>Null while the stream is busy; else the credit to give back, which may be 0.</summary>
    public int? Poll(long written, bool isWriting, long sendWindow)
    {
        var used = written - _writtenAtLook;
        _isWatched = isWriting || _writtenAtLook == NotSeen || used >= Math.Max(First, Least);
        _writtenAtLook = written;
        if (_isWatched)
            return null;
        var kept = _isReclaimed ? Math.Max(used, Least) : First;
        _isReclaimed = false;
        return (int)Math.Max(0, sendWindow - kept);
    }

    private bool TryBeginWatch()
    {
        if (_isWatched)
            return false;
        (_isWatched, _writtenAtLook) = (true, NotSeen);
        return true;
    }
}
