using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Pico.Tunnel.Transports;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>A client's TCP session with a <see cref="DatabaseService"/> that echoes.</summary>
internal sealed class FleetSession : IDisposable
{
    private const int AtOnce = 128;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly byte[] Piece = new byte[16 * 1024];

    private readonly NetworkStream _stream;
    private long _flooded;

    private FleetSession(Socket socket, int port) => (_stream, Port) = (new(socket, ownsSocket: true), port);

    /// <summary>The node's port, which names the endpoint.</summary>
    public int Port { get; }

    /// <summary>What the client saw when a check failed; null until then.</summary>
    public string? Failure { get; private set; }

    /// <summary>True once a check has failed.</summary>
    public bool HasEnded => Failure is not null;

    /// <summary>True if the kernel says so. It needs no read or write.</summary>
    public bool IsReset => TcpState.IsOver(_stream.Socket);

    /// <summary>What <see cref="FloodAsync"/> has sent.</summary>
    public long Flooded => Volatile.Read(ref _flooded);

    /// <summary>A socket with small buffers and the segments of Ethernet. With loopback's, the kernel would hold megabytes for each session.</summary>
    public static Socket NewSmallSocket()
    {
        const int TcpLevel = 6, MaxSegment = 2;
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true,
            SendBufferSize = Piece.Length,
            ReceiveBufferSize = Piece.Length,
        };
        socket.SetRawSocketOption(TcpLevel, MaxSegment, BitConverter.GetBytes(1400));
        return socket;
    }

    /// <summary>Opens a session to each address, and checks it. A port opens a moment after its endpoint, so a failure is tried again.</summary>
    public static async Task<FleetSession[]> OpenAsync(IReadOnlyList<IPEndPoint> addresses, TimeProvider time, CancellationToken cancellationToken)
    {
        var sessions = new FleetSession[addresses.Count];
        var options = new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancellationToken };
        await Parallel.ForAsync(0, addresses.Count, options, async (i, token) =>
        {
            for (var start = time.GetTimestamp(); time.GetElapsedTime(start) < Patience; await Task.Delay(TimeSpan.FromMilliseconds(500), time, token))
            {
                if (await TryOpenAsync(addresses[i], token) is not { } session)
                    continue;
                sessions[i] = session;
                return;
            }

            throw new BenchmarkException($"{addresses[i]} took no session within {Patience.TotalSeconds} s.");
        });
        return sessions;
    }

    /// <summary>Checks them all, and gives how many have ended, now or earlier.</summary>
    public static async Task<int> CountEndedAsync(IReadOnlyList<FleetSession> sessions, CancellationToken cancellationToken)
    {
        // One deadline for all: sessions that hang would else take it one after the other.
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(Patience);
        var options = new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(sessions, options, async (session, _) => await session.CheckAsync(8, deadline.Token));
        return sessions.Count(session => session.HasEnded);
    }

    /// <summary>Sends random bytes, and sets <see cref="Failure"/> unless the same come back.</summary>
    public async Task CheckAsync(int bytes, CancellationToken cancellationToken)
    {
        if (HasEnded)
            return;
        var (sent, received) = (RandomNumberGenerator.GetBytes(bytes), new byte[bytes]);
        try
        {
            await Task.WhenAll(_stream.WriteAsync(sent, cancellationToken).AsTask(), _stream.ReadExactlyAsync(received, cancellationToken).AsTask());
            Failure = sent.AsSpan().SequenceEqual(received) ? null : "wrong bytes";
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            Failure = Describe(e);
        }
    }

    /// <summary>Sends up to <paramref name="bytes"/>, and reads nothing. So the service stops reading too.</summary>
    public async Task FloodAsync(int bytes)
    {
        try
        {
            for (; _flooded < bytes; Interlocked.Add(ref _flooded, Piece.Length))
                await _stream.WriteAsync(Piece);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            Failure = Describe(e);
        }
    }

    public void Dispose() => _stream.Dispose();

    private static string Describe(Exception failure) => failure switch
    {
        OperationCanceledException => "no answer in time",
        EndOfStreamException => "a close",
        _ => failure.GetBaseException().Message,
    };

    /// <summary>Opens a session and checks it. Returns null if that fails.</summary>
    public static async Task<FleetSession?> TryOpenAsync(IPEndPoint address, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(Patience);
        var socket = NewSmallSocket();
        try
        {
            await socket.ConnectAsync(address, deadline.Token);
            await socket.SendAsync(new[] { DatabaseService.Echo }, deadline.Token);
            var session = new FleetSession(socket, address.Port);
            await session.CheckAsync(8, deadline.Token);
            if (!session.HasEnded)
                return session;
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            // The caller counts it, or tries again.
        }

        socket.Dispose();
        return null;
    }
}
