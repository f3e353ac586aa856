using Microsoft.Win32.SafeHandles;

namespace Pico.TestSupport.Lines;

/// <summary>Carries IP packets between two TUN devices, as a <see cref="LineShape"/> says. It needs no netem, which many kernels lack.</summary>
public sealed class Wire : IDisposable
{
    private const int MaxPacketSize = 1500;

    // A busy wire looks for packets once a tick. That costs far less than waking for each packet.
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(5);

    private readonly TimeProvider _time;
    private readonly long _start;
    private readonly Direction[] _directions;
    private readonly Stack<byte[]> _buffers = [];
    private readonly Thread _thread;
    private volatile bool _isCut;
    private volatile bool _isDisposed;
    private long _packets;
    private long _latePackets;
    private long _earlierPackets;
    private long _earlierLatePackets;

    /// <summary>Starts to carry packets, and owns both devices.</summary>
    public Wire(SafeFileHandle one, SafeFileHandle other, LineShape shape, TimeProvider time)
    {
        (_time, _start) = (time, time.GetTimestamp());
        _directions = [new(one, other), new(other, one)];
        Reshape(shape);
        _thread = new(Run) { IsBackground = true, Name = "wire" };
        _thread.Start();
    }

    /// <summary>While this is true, every packet is lost, and nobody is told.</summary>
    public bool IsCut { get => _isCut; set => _isCut = value; }

    /// <summary>The bytes that have arrived, in both directions together.</summary>
    public long Bytes => BytesForth + BytesBack;

    /// <summary>The bytes that have arrived at the second device, with their IP headers.</summary>
    public long BytesForth => Volatile.Read(ref _directions[0].Bytes);

    /// <summary>The same for the first device.</summary>
    public long BytesBack => Volatile.Read(ref _directions[1].Bytes);

    /// <summary>The share of packets that the machine delivered over 5 ms late. It tells whether a measurement can be trusted.</summary>
    public double LateShare => (double)(Volatile.Read(ref _latePackets) - _earlierLatePackets) / Math.Max(1, Volatile.Read(ref _packets) - _earlierPackets);

    private TimeSpan Now => _time.GetElapsedTime(_start);

    /// <summary>Applies <paramref name="shape"/> to the packets that enter from now on, and resets <see cref="LateShare"/>.</summary>
    public void Reshape(LineShape shape)
    {
        foreach (var direction in _directions)
            direction.Bottleneck = new(shape, Random.Shared);
        (_earlierPackets, _earlierLatePackets) = (Volatile.Read(ref _packets), Volatile.Read(ref _latePackets));
    }

    public void Dispose()
    {
        _isDisposed = true;
        _thread.Join();
        foreach (var direction in _directions)
            direction.From.Dispose();
    }

    private void Run()
    {
        // Without real time the wire still works, and LateShare tells how well.
        _ = Libc.TryRunInRealTime();
        Libc.Watch[] devices = [.. _directions.Select(direction => Libc.Watch.Of(direction.From))];
        while (!_isDisposed)
        {
            var moved = 0;
            // A delivered packet is often answered at once, so the wire delivers first.
            foreach (var direction in _directions)
                moved += Deliver(direction);
            foreach (var direction in _directions)
                moved += Collect(direction);
            if (moved > 0)
                Libc.Wait([], Tick);
            else
                Libc.Wait(devices, UntilNextArrival());
        }
    }

    private int Collect(Direction direction)
    {
        for (var count = 0; ; count++)
        {
            var buffer = _buffers.TryPop(out var free) ? free : new byte[MaxPacketSize];
            var size = (int)Libc.Read(direction.From, buffer, buffer.Length);
            if (size > 0 && !_isCut && direction.Bottleneck.Admit(Now, size) is { } arrival)
                direction.InFlight.Enqueue(new(arrival, buffer, size));
            else
                _buffers.Push(buffer);
            if (size <= 0)
                return count;
        }
    }

    private int Deliver(Direction direction)
    {
        var (now, count) = (Now, 0);
        for (; direction.InFlight.TryPeek(out var packet) && packet.Arrival <= now; count++)
        {
            direction.InFlight.Dequeue();
            if (!_isCut && Libc.Write(direction.To, packet.Buffer, packet.Size) > 0)
                direction.Bytes += packet.Size;
            _buffers.Push(packet.Buffer);
            _packets++;
            if (now - packet.Arrival > Tolerance)
                _latePackets++;
        }

        return count;
    }

    private TimeSpan UntilNextArrival()
    {
        var (now, wait) = (Now, LongestWait);
        foreach (var direction in _directions)
        {
            if (direction.InFlight.TryPeek(out var packet) && packet.Arrival - now < wait)
                wait = packet.Arrival - now;
        }

        return wait > TimeSpan.Zero ? wait : TimeSpan.Zero;
    }

    private readonly record struct Packet(TimeSpan Arrival, byte[] Buffer, int Size);

    private sealed record Direction(SafeFileHandle From, SafeFileHandle To)
    {
        /// <summary>Any thread may replace it.</summary>
        public volatile Bottleneck Bottleneck = null!;

        /// <summary>What has arrived. Only the wire's thread adds to it.</summary>
        public long Bytes;

        /// <summary>The bottleneck's queue and delay bound it.</summary>
        public Queue<Packet> InFlight { get; } = [];
    }
}
