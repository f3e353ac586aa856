using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Tests.Tunnel.Streams;

/// <summary>A pooled connection on a long line holds no budget while it is idle, and still gets a large result in one round trip.</summary>
public sealed class FormerWindowTests
{
    private const int MiB = 1024 * 1024;

    private static readonly TunnelOptions Options = TunnelOptions.Default;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 180_000)]
    [InlineData(80, null, true)]
    [InlineData(1, null, false)]
    [InlineData(80, 2048, false)]
    public async Task Query_AfterAPause_BringsTheCreditForItsResult_OnALongLineWithoutABandwidthLimit(int roundTrip, int? pacedGrant, bool restores)
    {
        var clock = new TestClock();
        await using var pair = await TunnelPair.CreateAsync(Options with { PacedGrant = pacedGrant }, clock, start: false);
        pair.Server.Start();
        clock.Advance(TimeSpan.FromMilliseconds(roundTrip)); // the node's first ping waits for its answer
        pair.Client.Start();
        var (node, agent) = await pair.OpenAsync(Cancel);
        var freeWhenIdle = pair.Server.FreeWindow;
        while (agent.Written < MiB)
            await PassAsync(agent, node, 16 * 1024);
        await PassAsync(node, agent, 1); // all credit has arrived after this

        clock.Pass(TimeSpan.FromSeconds(2));
        await Eventually.TrueAsync(() => pair.Server.FreeWindow == freeWhenIdle);
        await PassAsync(node, agent, 1);

        Assert.Equal(restores ? 2 * MiB : Options.InitialWindow, agent.SendWindow);
        await agent.WriteAsync(new byte[agent.SendWindow], Cancel); // nobody reads, so no further credit comes
        await Eventually.TrueAsync(() => node.Granted.Received == agent.Written);
        Assert.Equal(StreamError.None, node.Error);
        await node.DisposeAsync();
        Assert.Equal(Options.ReceiveBudget, pair.Server.FreeWindow);
    }

    [Fact]
    public void Pool_ThatOnlySendsKeepAlives_GetsEightGrants_UntilItsNextLargeResult()
    {
        var (former, received) = (default(FormerWindow), 0L);

        for (var result = 0; result < 2; result++)
        {
            former.RecordReturn(16 * MiB, received += 100 * MiB, Options.InitialWindow);
            List<int> grants = [];
            while (former.IsDue && grants.Count < 100)
            {
                grants.Add(former.Take());
                Assert.False(former.IsDue);
                former.RecordReturn(grants[^1], received += 100, Options.InitialWindow);
            }

            Assert.Equal(Enumerable.Repeat(4 * MiB, 8), grants);
        }
    }

    [Fact]
    public void Window_OfADump_ShrinksToTheResultsThatFollow()
    {
        var former = default(FormerWindow);
        former.RecordReturn(16 * MiB, 100 * MiB, Options.InitialWindow);

        former.RecordReturn(former.Take(), (100 * MiB) + 300_000, Options.InitialWindow);

        Assert.Equal(600_000, former.Take());
    }

    [Fact]
    public void Window_ThatHasNeverGrown_IsNotRestoredAfterReclaim()
    {
        var former = default(FormerWindow);

        former.RecordReturn(Options.InitialWindow, 100 * MiB, Options.InitialWindow);

        Assert.False(former.IsDue);
    }

    [Theory]
    [InlineData(30)]
    [InlineData(1500)]
    public void Pool_ThatWakesAtOnce_LeavesMostOfTheBudgetToTransfers(int streams)
    {
        var budget = new ReceiveBudget(64 * MiB);

        var granted = Enumerable.Range(0, streams).Sum(_ => new ReceiveWindow(Options.MinWindow).Restore(4 * MiB, Options, budget));

        Assert.Equal((24 * MiB, 40L * MiB, false), (granted, budget.Free, budget.IsShort));
    }

    private static Task PassAsync(TunnelStream from, TunnelStream to, int bytes) =>
        Task.WhenAll(from.WriteAsync(new byte[bytes], Cancel).AsTask(), to.AsStream().ReadExactlyAsync(new byte[bytes], Cancel).AsTask());
}
