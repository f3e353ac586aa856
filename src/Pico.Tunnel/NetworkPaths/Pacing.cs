using System.Numerics;

namespace Pico.Tunnel.NetworkPaths;

/// <summary>
/// Estimates from completed writes how many bytes a line carries in 20 ms, as a power of two. The caller supplies the time.
/// The estimate starts low, because one large batch would block a slow line for seconds. It doubles when the line carries twice as much.
/// It falls only when writes had to wait, because light traffic reveals nothing about capacity.
/// </summary>
/// <param name="frequency">Timestamp ticks per second.</param>
internal struct Pacing(long frequency)
{
    /// <summary>Smaller batches would cost more in headers and calls than they save in time.</summary>
    public const int Min = 4 * 1024;

    /// <summary>The largest estimate in bytes, which is as much as the kernel buffers anyway.</summary>
    public const int Max = 4 * 1024 * 1024;

    private readonly long _period = frequency / 50;
    private long _runBegan; // a run is the writes that end within two periods
    private long _runBytes;
    private long _bytes;    // since the last estimate
    private long _waited;

    /// <summary>The estimate, from <see cref="Min"/> to <see cref="Max"/>.</summary>
    public int Allowance { get; private set; } = Min;

    /// <summary>Records a write that has ended after a wait of <paramref name="waited"/>. True if <see cref="Allowance"/> has changed.</summary>
    public bool Record(int bytes, long now, long waited)
    {
        _bytes += bytes;
        _waited += waited;
        _runBytes += bytes;
        if (now - _runBegan > 2 * _period)
            (_runBegan, _runBytes) = (now, 0);

        if (_runBytes >= 4L * Allowance && Allowance < Max)
            return Set(2 * Allowance, now);
        if (_waited < 4 * _period)
            return false;
        var carried = (uint)Math.Clamp((double)_bytes * _period / _waited, Min, Allowance);
        return Set(1 << BitOperations.Log2(carried), now);
    }

    private bool Set(int allowance, long now)
    {
        (_bytes, _waited) = (0, 0);
        if (allowance == Allowance)
            return false;
        (Allowance, _runBegan, _runBytes) = (allowance, now, 0);
        return true;
    }
}
