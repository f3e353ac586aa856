namespace Pico.Tunnel.Streams;

/// <summary>
/// What the receive windows of all streams of one tunnel, or of several, may add up to. Each stream's least window lies outside of it, so the hard
/// bound of the data that they buffer is <c>total + least × streams</c>. Knows no clock; safe from any thread.
/// </summary>
/// <param name="total">In bytes.</param>
public sealed class ReceiveBudget(long total)
{
    private const long Never = long.MinValue;

    private readonly Lock _lock = new(); // taken with a tunnel's gate held
    private volatile TunnelCredit[] _tunnels = []; // those whose peers understand RECLAIM
    private readonly long _total = total;
    private long _remaining = total;
    private long _reclaimedAt = Never;

    /// <summary>The bytes that no window holds.</summary>
    public long Free => Volatile.Read(ref _remaining);

    /// <summary>True when more than half is used. Idle streams are then asked for their credit.</summary>
    internal bool IsShort => Free < _total / 2;

    /// <summary>The bytes that may be granted for data that is only expected. An eighth of the budget then remains until it <see cref="IsShort"/>.</summary>
    internal long Spare => Math.Max(0, Free - (_total / 8 * 5));

    /// <summary>True when so little is left that windows shrink as they are used.</summary>
    internal bool IsPressed => Free < _total / 16;

    /// <summary>What a window of <paramref name="size"/> holds of a budget.</summary>
    internal static int ShareOf(int size, TunnelOptions options) => Math.Max(0, size - options.MinWindow);

    /// <summary>
    /// The first window of a new stream: a sixteenth of what is left, so that many streams leave room for the busy ones to grow,
    /// between the minimum (also when nothing is left) and the initial window.
    /// </summary>
    internal int TakeInitial(TunnelOptions options)
    {
        lock (_lock)
        {
            var window = (int)Math.Clamp(_remaining / 16, options.MinWindow, options.InitialWindow);
            _remaining -= ShareOf(window, options);
            return window;
        }
    }

    /// <summary>Takes up to <paramref name="wanted"/> for growth, at most half of what is left; gives what was taken.</summary>
    internal int TakeGrowth(int wanted)
    {
        lock (_lock)
        {
            var taken = (int)Math.Clamp(_remaining / 2, 0, wanted);
            _remaining -= taken;
            return taken;
        }
    }

    /// <summary>Gives back what a window's share shrank by, or all of it when its stream is over.</summary>
    internal void Return(int size)
    {
        lock (_lock)
            _remaining += size;
    }

    /// <summary>The peer of <paramref name="tunnel"/> is asked for credit from now on.</summary>
    internal void Join(TunnelCredit tunnel)
    {
        lock (_lock)
            _tunnels = [.. _tunnels, tunnel];
    }

    /// <summary>The tunnel has ended.</summary>
    internal void Leave(TunnelCredit tunnel)
    {
        lock (_lock)
            _tunnels = Array.FindAll(_tunnels, other => other != tunnel);
    }

    /// <summary>Sends RECLAIM once in <paramref name="interval"/> ticks, on all its tunnels: a quiet one may hold what a busy one needs.</summary>
    internal void Reclaim(long now, long interval)
    {
        lock (_lock)
        {
            if (_reclaimedAt != Never && Math.Abs(now - _reclaimedAt) < interval)
                return;
            _reclaimedAt = now;
        }

        // Not on this thread: it holds one tunnel's gate, and must not wait for another's.
        ThreadPool.UnsafeQueueUserWorkItem(static tunnels => Array.ForEach(tunnels, static tunnel => tunnel.SendReclaim()), _tunnels, preferLocal: false);
    }
}
