namespace Pico.Tunnel.Connections;

/// <summary>
/// Work that waits until the tunnel's reader has handled all that has arrived. After a stalled line, the RESET of a stream comes together with its OPEN.
/// Only the reader uses it.
/// </summary>
internal sealed class HeldWork
{
    /// <summary>A reader under load may never run out of input.</summary>
    private const int MaxBytes = 256 * 1024;

    private readonly List<Action> _work = [];
    private int _bytes;

    /// <summary>Holds <paramref name="work"/>.</summary>
    public void Add(Action work) => _work.Add(work);

    /// <summary>The reader has handled a read of <paramref name="bytes"/>, and found more waiting.</summary>
    public void RecordRead(int bytes)
    {
        if (_work.Count > 0 && (_bytes += bytes) >= MaxBytes)
            Start();
    }

    /// <summary>The reader has nothing left to do. A socket's thread runs a lone piece itself; many of them would keep its other sockets waiting.</summary>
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

    /// <summary>Starts what is held, on the thread pool.</summary>
    public void Start()
    {
        foreach (var work in _work)
            ThreadPool.UnsafeQueueUserWorkItem(static action => action(), work, preferLocal: false);
        _work.Clear();
        _bytes = 0;
    }
}
