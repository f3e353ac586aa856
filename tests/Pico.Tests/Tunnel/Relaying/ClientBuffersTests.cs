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
        var sockets = new ClientSockets(budget, sending: 0, _clock);
        var (pair, buffers) = await AcceptAsync(sockets);

        var sending = pair.Peer.SendAsync(new byte[8 * MiB], Stop);
        var piece = new byte[Piece];
        for (var left = 8 * MiB; left > 0;)
        {
            var count = await pair.Near.ReceiveAsync(piece, Stop);
            buffers.RecordReceived(count);
            left -= count;
        }

        await sending;
        Assert.Equal((size, size - ClientSockets.LeastBuffer), (KernelBuffer.SizeOf(pair.Near), sockets.Lent));
        buffers.Dispose();
        Assert.Equal(0, sockets.Lent);
    }

    [Fact(Timeout = 60_000)]
    public async Task ReceiveBuffer_ThatIsFull_KeepsItsLoan_WhileAnEmptyOneGivesWay()
    {
        var sockets = new ClientSockets(receiving: 32 * MiB, sending: 0, _clock);
        var (stalled, idle) = (await AcceptAsync(sockets), await AcceptAsync(sockets));
        var shares = new[] { stalled, idle }.Select(each => Join(sockets, each.Pair, TimeSpan.Zero)).ToArray();
        Array.ForEach(shares, static share => share.RecordReceived(Piece));

        await stalled.Pair.Peer.SendAsync(new byte[ClientSockets.LeastBuffer + 1], Stop);
        await Eventually.TrueAsync(() => stalled.Pair.Near.Available > ClientSockets.LeastBuffer);
        _clock.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal([false, true], shares.Select(share => share.IsIdleFor(TimeSpan.FromSeconds(5), _clock.GetTimestamp())));
    }

    [Fact(Timeout = 60_000)]
    public async Task ReceiveBuffer_OnLoopback_ShrinksNoFurtherThanItsSegmentsAllow()
    {
        var sockets = new ClientSockets(receiving: 32 * MiB, sending: 0, _clock);
        var (pair, _) = await AcceptAsync(sockets);
        var share = Join(sockets, pair, TimeSpan.Zero);
        share.Resize(RelayedSocket.NearBuffer);

        share.Resize(share.LeastSize);

        Assert.InRange(share.Size, 2 * Piece, RelayedSocket.NearBuffer - 1);
    }

    [Fact(Timeout = 60_000)]
    public async Task ReceiveBuffer_OfADistantClient_GrowsAsFarBesideManyNearbyOnes()
    {
        var (alone, crowded) = (new ClientSockets(6 * MiB, sending: 0, _clock), new ClientSockets(6 * MiB, sending: 0, _clock));
        for (var near = 0; near < 40; near++)
            await GrowAsync(crowded, TimeSpan.Zero);

        var size = await GrowAsync(crowded, TimeSpan.FromMilliseconds(80));

        Assert.Equal(await GrowAsync(alone, TimeSpan.FromMilliseconds(80)), size);
        Assert.True(size > RelayedSocket.NearBuffer);

        async Task<int> GrowAsync(ClientSockets sockets, TimeSpan roundTrip)
        {
            var share = Join(sockets, (await AcceptAsync(sockets)).Pair, roundTrip);
            for (var flight = 0; flight < 10; flight++)
                share.RecordReceived(share.Size);
            return share.Size;
        }
    }

    [Fact(Timeout = 60_000)]
    public async Task LargeUnsentLimit_GoesFromASocketThatHasSentAll_ButNotFromAStalledOne()
    {
        var sockets = new ClientSockets(receiving: 0, sending: 2 * RelayedSocket.MaxUnsent, _clock);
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

    private static SocketShare Join(ClientSockets sockets, SocketPair pair, TimeSpan roundTrip) =>
        sockets.BudgetFor(roundTrip).Add(new(pair.Near), pair.Near, roundTrip, ownBytes: 0);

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
        relayed.Buffers = new(sockets, relayed, pair.Near);
        relayed.Begin();
        return (pair, relayed.Buffers);
    }
}
