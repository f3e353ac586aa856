namespace Pico.Tunnel.Connections;

/// <summary>
/// Defers work until the tunnel's reader has handled all received frames, because after a network stall a stream's RESET can arrive together with its OPEN.
/// Work for such a stream can then be skipped. Only the reader uses this class.
/// </summary>
internal sealed class HeldWork
{
    /// <summary>Deferred work starts after this many bytes, because a busy reader may never run out of input.</summary>
    private const int MaxBytes = 256 * 1024;

    private readonly List<Action> _work = [];
    private int _bytes;

    public void Add(Action work) => _work.Add(work);

    /// <summary>The reader has handled a read of <paramref name="bytes"/>, and found more waiting.</summary>
    public void RecordRead(int bytes)
    {
        if (_work.Count > 0 && (_bytes += bytes) >= MaxBytes)
            Start();
    }

    /// <summary>
    /// Starts the work once the reader is idle. A socket thread runs a single item inline. Several go to the pool, since they would delay its other sockets.
    /// </summary>
    public void StartAtRest()
    {
        if (_work is not [var only] || !EventRound.IsOn)
        {
            Start();
            return;
        }

        _work.Clear();
        _bytes = 0;
        only();
    }

    /// <summary>Starts the deferred work on the thread pool.</summary>
    public void Start()
    {
        foreach (var work in _work)
            ThreadPool.UnsafeQueueUserWorkItem(static action => action(), work, preferLocal: false);
        _work.Clear();
        _bytes = 0;
    }
}
