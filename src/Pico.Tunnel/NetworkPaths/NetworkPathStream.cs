using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.NetworkPaths;

/// <summary>
/// A tunnel's socket. After <see cref="Tune"/> the kernel buffers little unsent data, so data queues in the tunnel, where streams take turns.
/// Before that, or without kernel support, it is a plain <see cref="NetworkStream"/>. It allows one writer at a time.
/// </summary>
/// <remarks>
/// <c>TCP_NOTSENT_LOWAT</c> alone is not enough on a slow path. The kernel checks that limit only when it starts a buffer, and fills each to 64 KiB.
/// So (1) each write ends its buffer with <c>MSG_EOR</c>.
/// (2) A full batch's last byte is written separately, and waits until unsent data falls below the limit.
/// The next batch is thus built as late as possible, and includes small messages that arrived meanwhile.
/// </remarks>
/// <param name="socket">A connected socket.</param>
/// <param name="ownsSocket">Disposing of the stream closes the socket.</param>
public class NetworkPathStream(Socket socket, bool ownsSocket) : NetworkStream(socket, ownsSocket), INetworkPath
{
    private const int EndOfRecordWithoutWaiting = 0x80 | 0x40 | 0x4000; // MSG_EOR | MSG_DONTWAIT | MSG_NOSIGNAL

    private TimeProvider? _time; // null until it is tuned
    private Pacing _pacing;
    private BbrChoice? _bbr; // null until a write has waited
    private bool _usesBbr; // the kernel has accepted BBR for this socket
    private volatile bool _isFull;

    /// <inheritdoc/>
    public int Allowance => _time is null ? Pacing.Max : _pacing.Allowance;

    /// <inheritdoc/>
    public bool IsFull => _isFull;

    /// <summary>The most unsent bytes that the kernel may buffer, however fast the path is. A frozen peer ties up that much memory.</summary>
    public int MaxUnsent { get; init; } = Pacing.Max;

    private int UnsentLimit => Math.Min(_pacing.Allowance, MaxUnsent);

    /// <summary>
    /// Keeps the kernel's queue short from now on, and asks for a congestion control algorithm. The kernel may refuse that, which is no error.
    /// </summary>
    /// <param name="congestionControl">See <see cref="CongestionControl"/>.</param>
    /// <param name="time">The clock.</param>
    public void Tune(string congestionControl, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(time);
        _pacing = new Pacing(time.TimestampFrequency);
        // Without the limit on unsent data, BBR would delay small messages, so it stays off.
        if (!OperatingSystem.IsLinux() || !TryLimitUnsent() || !KeepsUnsentLimit())
            return;
        _time = time;
        if (congestionControl != CongestionControl.OfSystem)
            _usesBbr = TryUse(Encoding.ASCII.GetBytes(congestionControl)) && congestionControl == CongestionControl.Default;
    }

    /// <inheritdoc/>
    public NetworkPathFigures? Measure()
    {
        Span<byte> name = stackalloc byte[CongestionControl.NameSize];
        if (TcpState.Sample(Socket) is not { } sample || !TcpState.TryRead(Socket, LinuxOptions.Congestion.Name, name))
            return null;
        return new NetworkPathFigures(sample.BytesPerSecond, sample.Retransmissions, Encoding.ASCII.GetString(name.TrimEnd((byte)0)));
    }

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_time is null)
            return base.WriteAsync(buffer, cancellationToken);
        var sent = _pacing.Allowance < BlockPool.Large.MaxBufferSize ? SendAsRecord(buffer.Span) : 0;
        var writing = sent == buffer.Length ? ValueTask.CompletedTask : base.WriteAsync(buffer[sent..], cancellationToken);
        if (!writing.IsCompleted)
            return WaitAsync(writing, buffer.Length, _time);
        Record(buffer.Length, _time.GetTimestamp(), waited: 0);
        return writing;
    }

    /// <summary>Returns how many bytes the kernel accepted. Errors are ignored, because writing the remainder reports them.</summary>
    private int SendAsRecord(ReadOnlySpan<byte> data)
    {
        var length = data.Length >= _pacing.Allowance / 2 ? data.Length - 1 : data.Length; // 2
        return (int)Math.Max(0, Send(Socket.SafeHandle, ref MemoryMarshal.GetReference(data), (nuint)length, EndOfRecordWithoutWaiting)); // 1
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask WaitAsync(ValueTask writing, int bytes, TimeProvider time)
    {
        var began = time.GetTimestamp();
        _isFull = true;
        await writing;
        _isFull = false;
        var now = time.GetTimestamp();
        Record(bytes, now, now - began);
        if (_usesBbr)
            SteerBbr(_bbr ??= new BbrChoice(time.TimestampFrequency), now);
    }

    private void SteerBbr(BbrChoice bbr, long now)
    {
        if (!bbr.IsDue(now) || TcpState.Sample(Socket) is not { } sample)
            return;
        var (limit, hadLeft) = (bbr.Limit, bbr.HasLeft);
        bbr.Record(sample, now);
        if (hadLeft && !bbr.HasLeft)
            _ = TryUse("bbr"u8);
        else if (bbr.HasLeft && !hadLeft && !TryLeaveBbr())
            bbr.RecordRefusal();
        if (bbr.Limit != limit)
            _ = Socket.TrySet(LinuxOptions.MaxPacingRate, unchecked((int)bbr.Limit));
    }

    // Falls back to Reno, because a non-root user gets only the algorithms in tcp_allowed_congestion_control, which has Reno by default.
    private bool TryLeaveBbr() => TryUse("cubic"u8) || TryUse("reno"u8);

    private void Record(int bytes, long now, long waited)
    {
        if (_pacing.Record(bytes, now, waited))
            _ = TryLimitUnsent();
    }

    private bool TryLimitUnsent() => Socket.TrySet(LinuxOptions.UnsentLowWater, UnsentLimit);

    // gVisor accepts the option and ignores it. Reading it back detects that.
    private bool KeepsUnsentLimit() => Socket.Read(LinuxOptions.UnsentLowWater) == UnsentLimit;

    private bool TryUse(ReadOnlySpan<byte> algorithm) => Socket.TrySet(LinuxOptions.Congestion, algorithm);

    [DllImport("libc", EntryPoint = "send")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint Send(SafeHandle socket, ref byte data, nuint length, int flags);
}
