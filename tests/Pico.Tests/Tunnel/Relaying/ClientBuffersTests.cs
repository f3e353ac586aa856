using System.Net;
using System.Net.Sockets;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;
using static Pico.Tests.Fixtures.Tunnel.SocketPair;

namespace Pico.Tests.Tunnel.Relaying;

/// <summary>The kernel's buffers for a server's clients, on real sockets.</summary>
public sealed class ClientBuffersTests : IDisposable
{
    private const int MiB = 1024 * 1024;
    private const int Piece = 64 * 1024;

    private readonly TestClock _clock = new();
    private readonly List<SocketPair> _pairs = [];

    [Theory(Timeout = 60_000)]
    [InlineData(0, ClientSockets.LeastBuffer)]
    [InlineData(32 * MiB, RelayedSocket.NearBuffer)]
    public async Task ReceiveBuffer_OfAFastClient_GrowsOnlyByWhatItBorrows_AndThatReturns(int budget, int size)
    {
        var pool = new Pool(budget);
        var (pair, buffers) = await AcceptAsync(new(pool, sending: 0, _clock));

        var sending = pair.Peer.SendAsync(new byte[8 * MiB], Stop);
        var piece = new byte[Piece];
        for (var left = 8 * MiB; left > 0;)
        {
            var count = await pair.Near.ReceiveAsync(piece, Stop);
            buffers.RecordReceived(count);
            left -= count;
        }

        await sending;
        Assert.Equal((size, size - ClientSockets.LeastBuffer), (KernelBuffer.SizeOf(pair.Near), pool.Lent));
        buffers.Dispose();
        Assert.Equal(0, pool.Lent);
    }

    [Fact(Timeout = 60_000)]
    public async Task AgentsReceiveBuffer_ThatIsFull_KeepsItsLoan_WhileAnEmptyOneGivesWay()
    {
        var sockets = new ClientSockets(new Pool(0), sending: 0, _clock);
        var (stalled, idle) = (await AcceptAsync(sockets), await AcceptAsync(sockets));
        var shares = new[] { stalled, idle }.Select(each => JoinBudget(each.Pair)).ToArray();
        Array.ForEach(shares, static share => share.RecordReceived(Piece));

        await stalled.Pair.Peer.SendAsync(new byte[ClientSockets.LeastBuffer + 1], Stop);
        await Eventually.TrueAsync(() => stalled.Pair.Near.Available > ClientSockets.LeastBuffer);
        _clock.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal([false, true], shares.Select(share => share.IsIdleFor(TimeSpan.FromSeconds(5), _clock.GetTimestamp())));
    }

    [Fact(Timeout = 60_000)]
    public async Task AgentsReceiveBuffer_OnLoopback_ShrinksNoFurtherThanItsSegmentsAllow()
    {
        var sockets = new ClientSockets(new Pool(0), sending: 0, _clock);
        var (pair, _) = await AcceptAsync(sockets);
        var share = JoinBudget(pair);
        share.Resize(RelayedSocket.NearBuffer);

        share.Resize(share.LeastSize);

        Assert.InRange(share.Size, 2 * Piece, RelayedSocket.NearBuffer - 1);
    }

    [Fact(Timeout = 60_000)]
    public async Task ReceiveBuffer_OfADistantClient_GrowsAsFarBesideManyNearbyOnes_WhichKeepTheirs()
    {
        var (alone, crowded) = (new Pool(32 * MiB), new Pool(32 * MiB));
        List<Socket> nearby = [];
        while (nearby.Count < 40)
            nearby.Add(await GrowAsync(crowded, TimeSpan.Zero));
        _clock.Advance(TimeSpan.FromMinutes(1));

        var size = KernelBuffer.SizeOf(await GrowAsync(crowded, TimeSpan.FromMilliseconds(80)));

        Assert.Equal(KernelBuffer.SizeOf(await GrowAsync(alone, TimeSpan.FromMilliseconds(80))), size);
        Assert.True(size > RelayedSocket.NearBuffer);
        Assert.All(nearby, static socket => Assert.Equal(RelayedSocket.NearBuffer, KernelBuffer.SizeOf(socket)));

        async Task<Socket> GrowAsync(Pool pool, TimeSpan roundTrip)
        {
            var socket = (await AcceptAsync(new(pool, sending: 0, _clock))).Pair.Near;
            var buffer = new ClientReceiveBuffer(pool, socket, roundTrip, _clock);
            for (var flight = 0; flight < 10; flight++)
                buffer.RecordReceived(ClientSockets.LeastBuffer + buffer.Growth);
            return socket;
        }
    }

    [Theory(Timeout = 60_000)]
    [InlineData(200_000, 1, false)] // a nearby gateway's post
    [InlineData(16_000, 4000, false)] // a log shipper's posts
    [InlineData(20_000, 80, true)]
    public async Task ReceiveBuffer_AsksOthersToGiveWay_OnlyForALongTransfer(int flight, int pause, bool isTransfer)
    {
        var pool = new Pool(0);
        var socket = (await AcceptAsync(new(pool, sending: 0, _clock))).Pair.Near;
        using var buffer = new ClientReceiveBuffer(pool, socket, TimeSpan.FromMilliseconds(80), _clock);

        for (var count = 0; count < 10; count++)
        {
            buffer.RecordReceived(flight);
            _clock.Advance(TimeSpan.FromMilliseconds(pause));
        }

        Assert.Equal(isTransfer, pool.HasSeenTransfer);
    }

    [Fact(Timeout = 60_000)]
    public async Task LargeUnsentLimit_GoesFromASocketThatHasSentAll_ButNotFromAStalledOne()
    {
        var sockets = new ClientSockets(new Pool(0), sending: 2 * RelayedSocket.MaxUnsent, _clock);
        (SocketPair Pair, ClientBuffers Buffers)[] all = [await AcceptAsync(sockets), await AcceptAsync(sockets), await AcceptAsync(sockets)];
        var (stalled, idle, late) = (all[0], all[1], all[2]);
        late.Buffers.BeginSend(1024);
        stalled.Buffers.BeginSend(Piece);
        idle.Buffers.BeginSend(Piece);
        Assert.Equal([RelayedSocket.MaxUnsent, RelayedSocket.MaxUnsent, ClientSockets.LeastUnsent], ReadLimits());
        stalled.Pair.Near.Blocking = false;
        while (stalled.Pair.Near.Send(new byte[Piece], SocketFlags.None, out _) > 0)
            Stop.ThrowIfCancellationRequested();

        late.Buffers.BeginSend(Piece);

        Assert.Equal([RelayedSocket.MaxUnsent, ClientSockets.LeastUnsent, RelayedSocket.MaxUnsent], ReadLimits());
        Array.ForEach(all, static each => each.Buffers.Dispose());
        Assert.Equal(0, sockets.Lent);

        IEnumerable<int?> ReadLimits() => all.Select(static each => each.Pair.Near.Read(LinuxOptions.UnsentLowWater));
    }

    public void Dispose() => _pairs.ForEach(static pair => pair.Dispose());

    private SocketShare JoinBudget(SocketPair pair) =>
        new SocketBudget(32 * MiB, 32 * MiB, static _ => { }, _clock).Add(new(pair.Near), pair.Near, TimeSpan.Zero, ownBytes: 0);

    private async Task<(SocketPair Pair, ClientBuffers Buffers)> AcceptAsync(ClientSockets sockets)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        sockets.Prepare(listener.Server);
        Assert.SkipUnless(sockets.CanSteer, "This kernel sizes the buffers itself.");
        listener.Start();
        var peer = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await peer.ConnectAsync(listener.LocalEndpoint, Stop);
        var pair = new SocketPair(await listener.AcceptSocketAsync(Stop), peer);
        _pairs.Add(pair);
        var relayed = new RelayedSocket(pair.Near);
        relayed.Buffers = new(sockets, pair.Near);
        relayed.Begin();
        return (pair, relayed.Buffers);
    }

    private sealed class Pool(int size) : IReceiveBufferPool
    {
        public int Lent { get; private set; }

        public bool HasSeenTransfer { get; private set; }

        public int Borrow(int bytes, BufferNeed need)
        {
            var lent = Math.Clamp(size - Lent, 0, bytes);
            HasSeenTransfer |= need == BufferNeed.Transfer;
            Lent += lent;
            return lent;
        }

        public void Release(int bytes) => Lent -= bytes;
    }
}
