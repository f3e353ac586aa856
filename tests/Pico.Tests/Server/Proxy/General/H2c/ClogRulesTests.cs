using Pico.Server.Proxy.General.H2c;
using Pico.Server.Upstreams.Pooling;
using Pico.Tests.Fixtures.Tunnel;

namespace Pico.Tests.Server.Proxy.General.H2c;

/// <summary>When an HTTP/2 connection counts as clogged, and which one a new call takes.</summary>
public sealed class ClogRulesTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(250);

    private readonly TestClock _clock = new();

    [Theory]
    [InlineData(0, new[] { 0, 0, 0 })]
    [InlineData(0, new[] { 49, 0, 0 })]
    [InlineData(1, new[] { 50, 0, 0 })]
    [InlineData(1, new[] { 150, 49, 0 })]
    [InlineData(2, new[] { 50, 60, 0 })]
    [InlineData(1, new[] { 70, 50, 60 })]
    [InlineData(0, new[] { 50, 50, 50 })]
    public void Call_TakesTheFirstThatIsNotClogged_OrElseTheLeastClogged(int expected, int[] loads) =>
        Assert.Equal(expected, ClogRules.Choose(Array.ConvertAll(loads, load => ClogRules.Weigh(load, requests: 0, areOfAnotherClient: false))));

    [Fact]
    public void SharedConnection_WeighsLessThanACloggedOne() =>
        Assert.InRange(ClogRules.Weigh(ClogRules.Clogged - 1, ClogRules.MaxRequests - 1, areOfAnotherClient: true), 1, ClogRules.Clogged - 1);

    [Theory]
    [InlineData(20, 0, 20)]
    [InlineData(20, 6, 26)]
    [InlineData(20, 7, 20)]
    [InlineData(ClogRules.MaxLanes, 0, 0)]
    public void Connections_WithABacklog_DoNotCountAmongTheSeven(int withBacklog, int clogged, int expected)
    {
        var loads = new int[ClogRules.MaxLanes];
        loads.AsSpan(0, withBacklog).Fill(ClogRules.Backlog);
        loads.AsSpan(withBacklog, clogged).Fill(ClogRules.Clogged);

        Assert.Equal(expected, ClogRules.Choose(loads));
    }

    [Theory]
    [InlineData(16, true, 1)]
    [InlineData(17, true, 2)]
    [InlineData(200, true, 13)]
    [InlineData(10_000, true, ClogRules.MaxLanes)]
    [InlineData(6, false, 6)]
    [InlineData(100, false, ClogRules.MaxConnections)]
    [InlineData(200, false, 13)]
    [InlineData(10_000, false, ClogRules.MaxLanes)]
    public void Requests_ThatRunAtOnce_TakeSevenConnectionsToKeepClientsApart_AndMoreOnlyWhenCrowded(int count, bool areOfOneClient, int connections)
    {
        var requests = new int[ClogRules.MaxLanes];

        for (var request = 0; request < count; request++)
            requests[ClogRules.Choose(Array.ConvertAll(requests, running => ClogRules.Weigh(load: 0, running, !areOfOneClient)))]++;

        Assert.Equal(connections, requests.Count(running => running > 0));
        Assert.InRange(requests.Max(), 1, (count / ClogRules.MaxLanes) + ClogRules.MaxRequests);
    }

    [Theory]
    [InlineData(0, 250)]
    [InlineData(80, 570)]
    [InlineData(5000, 1250)]
    public void Patience_GrowsWithTheDistance_UpToALimit(int roundTrip, int expected) =>
        Assert.Equal(expected, ClogRules.Patience(TimeSpan.FromMilliseconds(roundTrip)).TotalMilliseconds);

    [Fact]
    public async Task Uploads_ThatAlwaysWaitBriefly_ClogNothing()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var load = await OpenAsync(pair);
        LinkedListNode<TimeSpan>[] waits = [.. Enumerable.Range(0, 100).Select(_ => new LinkedListNode<TimeSpan>(default))];

        for (var write = 0; write < 20; write++)
        {
            Array.ForEach(waits, load.BeginWait);
            _clock.Advance(Patience);
            Assert.Equal(0, load.Measure());
            Array.ForEach(waits, load.EndWait);
        }
    }

    [Fact]
    public async Task Upload_ThatWaitsLong_ClogsAlsoBetweenItsWrites()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (load, wait) = (await OpenAsync(pair), new LinkedListNode<TimeSpan>(default));

        load.BeginWait(wait);
        _clock.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(ClogRules.Clogged, load.Measure());

        load.EndWait(wait);
        _clock.Advance(TimeSpan.FromSeconds(1.9));
        Assert.Equal(ClogRules.Clogged, load.Measure());

        _clock.Advance(TimeSpan.FromSeconds(0.1));
        Assert.Equal(0, load.Measure());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task CancelledCalls_CountUntilTheConnectionIsRenewed(bool closes)
    {
        await using var pair = await TunnelPair.CreateAsync();
        var load = await OpenAsync(pair);
        for (var call = 0; call < 60; call++)
            load.CountCancelled(wasAnswered: false);
        _clock.Advance(IdleStreams.MaxTimeInUse);
        Assert.Equal(60, load.Measure());

        if (closes)
            await pair.Server.DisposeAsync();
        else
            _clock.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(0, load.Measure());
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(7, true)] // Netty would end the connection
    public async Task EndedStreams_Clog_OnlyNearTheServicesLimitOfResets(int perSecond, bool clogs)
    {
        await using var pair = await TunnelPair.CreateAsync();
        var load = await OpenAsync(pair);

        for (var second = 0; second < 35; second++)
        {
            _clock.Advance(TimeSpan.FromSeconds(1));
            for (var stream = 0; stream < perSecond; stream++)
                load.CountCancelled(wasAnswered: true);
        }

        Assert.Equal(clogs, load.Measure() >= ClogRules.Clogged);
    }

    private async Task<ConnectionLoad> OpenAsync(TunnelPair pair) =>
        new((await pair.OpenAsync(TestContext.Current.CancellationToken)).Server, Patience, _clock);
}
