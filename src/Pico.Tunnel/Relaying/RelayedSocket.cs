using System.Net.Sockets;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.Relaying;

/// <summary>
/// How server, agent and <c>forward</c> set up and close the socket of a client or service whose bytes they relay.
/// <code>
///   connected ─1▶ Begin ─── bytes ───2▶ Finish ──▶ an ordinary socket
///                   └─3▶ Close, Reset, or the process dies ──▶ the peer gets a reset
/// </code>
/// (1) The kernel's buffers are bounded, so that a sender sees a slow reader move.
/// (2) Once the last byte is written, the kernel delivers the rest and a FIN, even if the process ends.
/// (3) Until then the socket lingers for no time, so a cut never looks like an end.
/// </summary>
/// <param name="socket">A connected socket. Its owner reads and writes it.</param>
public sealed class RelayedSocket(Socket socket)
{
    /// <summary>Two of a tunnel's largest pieces. With less, a fast transfer would wake its writer much more often.</summary>
    public const int MaxUnsent = 256 * 1024;

    /// <summary>The receive buffer for a peer that is near. It fits the usual <c>rmem_max</c>, and carries 500 Mbit/s or more.</summary>
    internal const int NearBuffer = 256 * 1024;

    internal static readonly TimeSpan NearRoundTrip = TimeSpan.FromMilliseconds(2);

    private static readonly LingerOption Resets = new(enable: true, seconds: 0);
    private static readonly LingerOption Delivers = new(enable: false, seconds: 0);

    private volatile int _fixedBuffer; // 0 while the kernel tunes the size
    private volatile bool _hasBegun;
    private volatile bool _isFinished;
    private volatile bool _isHalfClosed;

    /// <summary>Notices a break that no read or write reports. Null until the owner has one.</summary>
    public SocketWatch? Watch
    {
        get;
        set
        {
            field = value;
            value?.OnStandstill = RelieveBuffer;
        }
    }

    /// <summary>Its part of a <see cref="SocketBudget"/>, to which the owner reports what it moves. Null without a memory limit.</summary>
    public SocketShare? Share { get; private set; }

    /// <summary>Bounds what the kernel holds unsent for each connection that <paramref name="listener"/> accepts, relayed or not.</summary>
    public static void LimitUnsent(Socket listener) => listener.TrySet(LinuxOptions.UnsentLowWater, MaxUnsent);

    /// <summary>To be called before the first byte that has no length or framing to show a cut. Further calls do nothing.</summary>
    /// <param name="budget">What the buffers come from, under a memory limit.</param>
    /// <param name="ownBytes">What the owner holds for this connection beyond the usual, such as the state of TLS.</param>
    public void Begin(SocketBudget? budget = null, int ownBytes = 0) // 1
    {
        if (_hasBegun)
            return;
        _hasBegun = true;
        SetLinger(Resets); // 3
        LimitUnsent(socket);
        // Windows bounds its buffers itself, and a sandbox that tells no round trip ignores most options too.
        if (TcpState.Sample(socket) is not { } sample)
            return;

        // The kernel lets a buffer grow to many megabytes in one burst. Only a distant peer needs that, and there rmem_max would be too low for a fixed size.
        var roundTrip = TimeSpan.FromMicroseconds(sample.PathRoundTrip);
        if (budget is not null)
            Share = budget.Add(this, socket, roundTrip, ownBytes);
        else if (roundTrip <= NearRoundTrip)
            _fixedBuffer = KernelBuffer.TakeOver(socket, NearBuffer) ?? 0;
    }

    /// <summary>The last byte is written. From now on a close is an ordinary one.</summary>
    public void Finish() // 2
    {
        if (_hasBegun && !_isFinished)
            SetLinger(Delivers);
        _isFinished = true;
    }

    /// <summary>
    /// As <see cref="Finish"/>, where a transport may still be sending what was written to it. Ends when the socket is closed, at the latest.
    /// </summary>
    public async Task FinishAfterSendsAsync()
    {
        try
        {
            // Sends complete in order, so an empty one waits for those before it. The transport may then have another.
            for (var hasWaited = true; hasWaited && _hasBegun && !_isFinished && !socket.SafeHandle.IsClosed;)
            {
                var sending = socket.SendAsync(ReadOnlyMemory<byte>.Empty);
                hasWaited = !sending.IsCompleted;
                await sending;
                if (hasWaited)
                    await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Nothing more can be delivered.
        }

        Finish();
    }

    /// <summary>Half-closes: the peer comes to its end after all that was written.</summary>
    public void CompleteOutput()
    {
        Watch?.RecordHalfClose();
        Watch?.RecordUse(); // the peer has to acknowledge the end too
        Finish();
        socket.Shutdown(SocketShutdown.Send);
        _isHalfClosed = true;
    }

    /// <summary>Closes in order if the last byte is written, and else with a reset. Pending calls fail. From any thread, repeatedly.</summary>
    public void Close()
    {
        if (!_isFinished)
        {
            Reset();
            return;
        }

        Share?.Dispose();
        try
        {
            // Without it, .NET resets a socket that has a pending receive.
            if (!_isHalfClosed && !socket.SafeHandle.IsClosed)
                socket.Shutdown(SocketShutdown.Send);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It has ended already.
        }

        socket.Dispose();
    }

    /// <summary>Closes with a reset, which discards what the peer has not received. Pending calls fail. From any thread, repeatedly.</summary>
    public void Reset()
    {
        Share?.Dispose();
        socket.Close(timeout: 0);
    }

    private void RelieveBuffer()
    {
        if ((Share is { IsSteered: true } share ? share.Size : _fixedBuffer) is > 0 and var size)
            KernelBuffer.Relieve(socket, size);
    }

    private void SetLinger(LingerOption linger)
    {
        try
        {
            if (!socket.SafeHandle.IsClosed)
                socket.LingerState = linger;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It has ended already.
        }
    }
}
