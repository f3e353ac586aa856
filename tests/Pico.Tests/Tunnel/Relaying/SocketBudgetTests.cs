using System.Net.Sockets;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Relaying;
using static Pico.Tests.Fixtures.Tunnel.SocketPair;

namespace Pico.Tests.Tunnel.Relaying;

public sealed class SocketBudgetTests : IDisposable
{
    private const int MiB = 1024 * 1024;

    private readonly TestClock _clock = new();
    private readonly List<SocketPair> _pairs = [];
    private int _reset;

    [Fact(Timeout = 60_000)]
    public async Task ReceiveBuffer_GrowsForAFastReader_ButNotForASlowOne()
    {
        var budget = Budget(total: 80 * MiB, growth: 10 * MiB);
        var (fast, slow) = (await AddAsync(budget), await AddAsync(budget));

        for (var i = 0; i < 100; i++)
        {
            _clock.Advance(TimeSpan.FromMilliseconds(30));
            fast.RecordReceived(fast.Size);
            slow.RecordReceived(4096);
        }

        Assert.InRange(fast.Size, RelayedSocket.NearBuffer / 2, RelayedSocket.NearBuffer);
        Assert.Equal(slow.LeastSize, slow.Size);
    }

    [Fact(Timeout = 60_000)]
    public async Task Growth_StaysWithinItsBudget_AndIdleConnectionsGiveItBack()
    {
        var budget = Budget(total: 80 * MiB, growth: 10 * MiB);
        List<SocketShare> pool = [];
        for (var i = 0; i < 150; i++)
            pool.Add(ReadFast(await AddAsync(budget)));
        Assert.InRange(pool.Sum(share => share.Growth), 5 * MiB, 10 * MiB);
        pool[0].Pause();

        _clock.Advance(TimeSpan.FromSeconds(10));
        pool.ForEach(static share => share.RecordReceived(200)); // the answer to a small query
        var late = ReadFast(await AddAsync(budget));

        Assert.InRange(late.Size, RelayedSocket.NearBuffer / 2, RelayedSocket.NearBuffer);
        Assert.NotEqual(0, pool[0].Growth); // its buffer may be full
        Assert.All(pool.Skip(1), share => Assert.Equal(0, share.Growth));
    }

    [Fact(Timeout = 60_000)]
    public async Task Growth_OfManyBusyDistantReaders_IsSharedWithThoseThatComeLast()
    {
        const int Growth = 8 * MiB, Readers = 40;
        var budget = Budget(total: 80 * MiB, Growth);
        List<SocketShare> readers = [];
        while (readers.Count < Readers)
            readers.Add(ReadFast(await AddAsync(budget, TimeSpan.FromMilliseconds(80))));

        for (var second = 0; second < 4; second++)
        {
            _clock.Advance(TimeSpan.FromSeconds(1));
            readers.ForEach(static share => ReadFast(share));
        }

        Assert.InRange(readers.Sum(static share => share.Growth), Growth / 2, Growth);
        Assert.All(readers, static share => Assert.InRange(share.Size, Growth / Readers / 3, Growth / 4));
    }

    [Fact(Timeout = 60_000)]
    public async Task Growth_ThatTwentyDistantReadersHold_LeavesSomeForTheNext()
    {
        var budget = Budget(total: 80 * MiB, growth: 48 * MiB);
        for (var i = 0; i < 20; i++)
            ReadFast(await AddAsync(budget, TimeSpan.FromMilliseconds(80)));

        var next = ReadFast(await AddAsync(budget, TimeSpan.FromMilliseconds(80)));

        Assert.InRange(next.Size, RelayedSocket.NearBuffer, MiB);
    }

    [Theory(Timeout = 60_000)]
    [InlineData(20, false)]
    [InlineData(200, true)]
    public async Task StalledSends_StayWithinTheBudget_AndOnlyThoseBeyondItAreReset(int count, bool resets)
    {
        const int Total = 6 * MiB;
        var budget = Budget(Total, growth: 0);
        var idle = await AddAsync(budget);
        var piece = new byte[16 * 1024];

        for (var i = 0; i < count; i++)
        {
            var share = await AddAsync(budget);
            for (var hasRoom = true; hasRoom;)
            {
                share.BeginSend(piece.Length);
                hasRoom = !_pairs[^1].Near.SafeHandle.IsClosed && _pairs[^1].Near.SendAsync(piece, SocketFlags.None).IsCompletedSuccessfully;
            }
        }

        Assert.InRange(_pairs.Sum(pair => KernelBuffer.MeasureQueued(pair.Near) ?? 0), 1, Total);
        Assert.Equal(_reset, _pairs.Count(pair => pair.Near.SafeHandle.IsClosed));
        Assert.Equal(resets, _reset > 0);
        Assert.False(idle.IsEnded);
    }

    public void Dispose() => _pairs.ForEach(pair => pair.Dispose());

    private static SocketShare ReadFast(SocketShare share)
    {
        for (var i = 0; i < 10; i++)
            share.RecordReceived(share.Size);
        return share;
    }

    private SocketBudget Budget(int total, int growth) => new(total, growth, count => _reset += count, _clock);

    private async Task<SocketShare> AddAsync(SocketBudget budget, TimeSpan roundTrip = default)
    {
        _pairs.Add(await ConnectAsync(SocketBudget.Prepare));
        return budget.Add(new RelayedSocket(_pairs[^1].Near), _pairs[^1].Near, roundTrip, ownBytes: 0);
    }
}
