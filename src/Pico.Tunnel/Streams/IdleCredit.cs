namespace Pico.Tunnel.Streams;

/// <summary>
/// Decides when a stream's sender returns flow-control credit, and how much. The caller polls it periodically.
/// A stream is idle if it sent less than its initial window since the last poll, so keep-alives alone hold no extra credit.
/// An idle stream keeps its initial window. After RECLAIM, it keeps only as much as it sent since the last poll, but at least the minimum window.
/// </summary>
/// <param name="first">The window that the stream began with.</param>
internal struct IdleCredit(int first)
{
    /// <summary>The least credit, in bytes, that an idle stream keeps after RECLAIM.</summary>
    public const int Least = 16 * 1024;

    private const long NotSeen = -1;

    private long _writtenAtLook;
    private bool _isWatched;
    private bool _isReclaimed;

    /// <summary>The window that the stream began with. The opener learns it from ACCEPT.</summary>
    public int First { get; set; } = first;

    /// <summary>Called when credit arrives. Returns true if the caller must start calling <see cref="Poll"/>, until that returns a number.</summary>
    public bool BeginWatch(long sendWindow) => sendWindow > First && First != 0 && TryBeginWatch();

    /// <summary>Called after RECLAIM. Returns true if polling must start, as <see cref="BeginWatch"/> does.</summary>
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
