using System.Collections.Concurrent;
using System.Net;
using Pico.Core.Endpoints;
using Pico.Server.Errors;
using Pico.Server.Proxy;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Opening;
using Pico.Server.Upstreams.Pooling;
using Pico.Tests.Fixtures.Server;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Upstreams.Opening;

public sealed class UpstreamConnectorTests
{
    private static readonly TimeSpan Share = (new ProxyOptions().ConnectTimeout / 3) + TimeSpan.FromMilliseconds(1);
    private readonly TestClock _time = new();
    private readonly RouteTable _routes = TestParts.Routes();
    private readonly ConcurrentQueue<Upstream> _ejected = new(); // each when it was, however much time has run since
    private UpstreamConnector? _connector;

    [Fact]
    public async Task Connect_EveryUpstreamRefuses_TriesEachOnceAndEjectsIt()
    {
        var upstreams = Add(3);

        var result = await Connect(TestContext.Current.CancellationToken);

        Assert.Equal(ProxyError.UpstreamUnreachable, result.Error);
        Assert.Equal("connection refused", result.Detail);
        Assert.All(upstreams, u => Assert.Equal((1, 0, true), (u.Opens, u.Outstanding, u.IsEjected)));
    }

    [Theory]
    [InlineData(StreamError.UnknownEndpoint, (int)ProxyError.NoAvailableUpstreams)]
    [InlineData(StreamError.Draining, (int)ProxyError.NoAvailableUpstreams)]
    [InlineData(StreamError.TooManyStreams, (int)ProxyError.Overloaded)]
    [InlineData(StreamError.ServiceTimeout, (int)ProxyError.UpstreamTimeout)]
    [InlineData(StreamError.TunnelLost, (int)ProxyError.UpstreamUnreachable)]
    public async Task Connect_Refused_GivesTheErrorThatFits(StreamError refusal, int expected)
    {
        Add(1)[0].OnOpen = _ => throw new StreamException(refusal, "no");

        var result = await Connect(TestContext.Current.CancellationToken);

        Assert.Equal((ProxyError)expected, result.Error);
    }

    [Fact]
    public async Task Connect_NoneOpen_SaysNoneAvailable()
    {
        Add(1)[0].Open = false;

        Assert.Equal(ProxyError.NoAvailableUpstreams, (await Connect(TestContext.Current.CancellationToken)).Error);
    }

    [Theory]
    [InlineData("10.0.0.0/8", 0)]
    [InlineData("token", 0)]
    [InlineData("127.0.0.0/8", 1)]
    public async Task Connect_UpstreamWithARuleArrivesMeanwhile_TriesItOnlyIfTheRuleAdmitsTheClient(string access, int opens)
    {
        Assert.True(AccessRule.TryParse(access, out var rule));
        var arriving = new TestUpstream("e", _time) { Policy = new() { Access = rule } };
        Add(1)[0].OnOpen = _ =>
        {
            _routes.Add(arriving);
            throw new StreamException(StreamError.Draining, "no");
        };

        await Connect(TestContext.Current.CancellationToken);

        Assert.Equal(opens, arriving.Opens);
    }

    [Fact]
    public async Task Connect_ServiceNeverAccepts_TimesOut()
    {
        var upstream = Add(1)[0];
        upstream.OnOpen = Never;

        var connecting = Connect(TestContext.Current.CancellationToken);
        _time.Advance(new ProxyOptions().ConnectTimeout);

        Assert.Equal(ProxyError.UpstreamTimeout, (await connecting).Error);
        Assert.Equal(0, upstream.Outstanding);
        Assert.True(upstream.IsEjected);
    }

    [Fact]
    public async Task Connect_OneSaysNothing_AnotherIsTriedBesideItAndTheFirstThatAcceptsIsIt()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (accepted, _) = await pair.OpenAsync(TestContext.Current.CancellationToken);
        Queue<Func<CancellationToken, ValueTask<TunnelStream>>> opens = new([Never, _ => ValueTask.FromResult(accepted)]);
        var upstreams = Add(2);
        foreach (var each in upstreams)
            each.OnOpen = cancellation => opens.Dequeue()(cancellation);

        var connecting = Connect(TestContext.Current.CancellationToken);
        _time.Advance(Share);

        var connected = await connecting;
        Assert.Same(accepted, connected.Stream);
        Assert.Equal([1, 1], upstreams.Select(u => u.Opens));
        var silent = upstreams.Single(u => u != connected.Upstream);
        Assert.Equal((0, true), (silent.Outstanding, silent.IsEjected));
        Assert.Equal((1, false), (connected.Upstream!.Outstanding, connected.Upstream.IsEjected));
    }

    [Fact]
    public async Task Connect_OneSaysNothingAndATimerFiresEarly_StillEjectsIt()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (accepted, _) = await pair.OpenAsync(TestContext.Current.CancellationToken);
        Queue<Func<CancellationToken, ValueTask<TunnelStream>>> opens = new([Never, _ => ValueTask.FromResult(accepted)]);
        var upstreams = Add(2);
        foreach (var each in upstreams)
            each.OnOpen = cancellation => opens.Dequeue()(cancellation);
        var share = TimeSpan.FromSeconds(1);
        _connector = new UpstreamConnector(3 * share, TestMetrics.Create(_time), new EarlyTimers(_time));

        var connecting = Connect(TestContext.Current.CancellationToken);
        Assert.Equal(share - EarlyTimers.Lead, await _time.ElapseAsync(typeof(OpenRace)));
        await Task.WhenAny(connecting, _time.ElapseAsync(typeof(OpenRace)));

        var connected = await connecting;
        Assert.True(upstreams.Single(u => u != connected.Upstream).IsEjected);
    }

    [Theory]
    [InlineData("node-2", true)]
    [InlineData("node-3", false)]
    public async Task Connect_ThroughANode_BlamesTheLineIfThatNodeReportsItSilentMeanwhile(string reporter, bool isLinesFault)
    {
        var relayed = new TestUpstream("e", _time) { Node = "node-2", OnOpen = Never };
        _routes.Add(relayed);
        var connecting = Connect(TestContext.Current.CancellationToken);

        _routes.Add(new TestUpstream("e", _time) { Node = reporter, OnOpen = Never, Silent = true });
        _routes.Withdraw(relayed);
        _time.Advance(UpstreamConnector.DefaultTimeout);

        var result = await connecting;
        Assert.Equal((ProxyError.UpstreamTimeout, isLinesFault), (result.Error, result.IsLinesFault));
    }

    [Fact]
    public async Task Connect_SlowServices_TheFirstIsWaitedForAndNoneIsEjected()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (accepted, _) = await pair.OpenAsync(TestContext.Current.CancellationToken);
        var slow = new TaskCompletionSource<TunnelStream>();
        var second = new TaskCompletionSource();
        Queue<Func<CancellationToken, ValueTask<TunnelStream>>> opens = new([_ => new(slow.Task), Second]);
        var upstreams = Add(2);
        foreach (var each in upstreams)
            each.OnOpen = cancellation => opens.Dequeue()(cancellation);

        var connecting = Connect(TestContext.Current.CancellationToken);
        _time.Advance(Share);
        await second.Task;
        slow.SetResult(accepted);

        Assert.Same(accepted, (await connecting).Stream);
        Assert.Equal([0, 1], upstreams.Select(u => u.Outstanding).Order());
        Assert.DoesNotContain(upstreams, u => u.IsEjected);

        ValueTask<TunnelStream> Second(CancellationToken cancellationToken)
        {
            second.SetResult();
            return Never(cancellationToken);
        }
    }

    [Fact]
    public async Task Connect_OneSaysNothingAndTheOthersAreFull_IsWaitedForToTheEnd()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (accepted, _) = await pair.OpenAsync(TestContext.Current.CancellationToken);
        var slow = new TaskCompletionSource<TunnelStream>();
        var upstreams = Add(3);
        foreach (var each in upstreams)
        {
            each.OnOpen = _ =>
            {
                foreach (var other in upstreams)
                    other.Refusal = ProxyError.RateLimited;
                return new(slow.Task);
            };
        }

        var connecting = Connect(TestContext.Current.CancellationToken);
        _time.Advance(2 * Share);
        slow.SetResult(accepted);

        Assert.Same(accepted, (await connecting).Stream);
        Assert.Equal(1, upstreams.Sum(u => u.Opens));
    }

    [Fact]
    public async Task Connect_AllSayNothing_TimesOutAndBlamesThoseThatHadTheirShareOnly()
    {
        var opens = new SemaphoreSlim(0);
        var upstreams = Add(5);
        foreach (var each in upstreams)
        {
            each.OnOpen = cancellation =>
            {
                opens.Release();
                return Never(cancellation);
            };
        }

        var connecting = Connect(TestContext.Current.CancellationToken);
        await opens.WaitAsync(TestContext.Current.CancellationToken);
        _time.Advance(Share);
        await opens.WaitAsync(TestContext.Current.CancellationToken);
        _time.Advance(UpstreamConnector.DefaultTimeout);

        Assert.Equal(ProxyError.UpstreamTimeout, (await connecting).Error);
        Assert.All(upstreams, u => Assert.Equal(0, u.Outstanding));
        Assert.Equal(1, upstreams.Max(u => u.Opens));
        Assert.NotEmpty(_ejected);
        Assert.All(_ejected, u => Assert.Equal(1, ((TestUpstream)u).Opens));
    }

    [Fact]
    public async Task Connect_EverythingIsSilent_NoMoreThanSomeOpensAreBegunBesideOthers()
    {
        const int Requests = Hedges.MaxPerEndpoint + 10;
        var upstreams = Add(3);
        var opens = 0;
        foreach (var each in upstreams)
        {
            each.OnOpen = cancellation =>
            {
                Interlocked.Increment(ref opens);
                return Never(cancellation);
            };
        }

        using var clients = new CancellationTokenSource();
        var connecting = Enumerable.Range(0, Requests).Select(_ => Connect(clients.Token)).ToArray();
        _time.Advance(Share);

        await Eventually.TrueAsync(() => Volatile.Read(ref opens) >= Requests + Hedges.MaxPerEndpoint);
        await clients.CancelAsync();
        Assert.All(await Task.WhenAll(connecting), r => Assert.Equal(ProxyError.ClientGone, r.Error));
        Assert.Equal(Requests + Hedges.MaxPerEndpoint, opens);
        Assert.All(upstreams, u => Assert.Equal(0, u.Outstanding));

        // What was taken is given back.
        var next = Connect(TestContext.Current.CancellationToken);
        _time.Advance(Share);
        await Eventually.TrueAsync(() => Volatile.Read(ref opens) == Requests + Hedges.MaxPerEndpoint + 2);
        _time.Advance(UpstreamConnector.DefaultTimeout);
        Assert.Equal(ProxyError.UpstreamTimeout, (await next).Error);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Connect_SlowUpstreamFallsSilentOrIsWithdrawn_TriesAnotherWhileTheClockStandsStill(bool fallsSilent)
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (accepted, _) = await pair.OpenAsync(TestContext.Current.CancellationToken);
        var slow = Add(1)[0];
        (slow.Node, slow.OnOpen) = ("other", Never);
        var connecting = Connect(TestContext.Current.CancellationToken);
        var spare = Add(1)[0];
        spare.OnOpen = _ => new(accepted);
        Assert.Equal(TimeSpan.FromMilliseconds(100), await _time.ElapseAsync(typeof(OpenRace)));
        var restOfShare = await _time.WhenTimerAsync(typeof(OpenRace));
        Assert.InRange(restOfShare.TotalSeconds, 3.2, 3.3);
        Assert.Equal(0, spare.Opens);

        slow.Silent = fallsSilent;
        if (fallsSilent)
            _routes.NoteSilenceChanged(slow);
        else
            _routes.Withdraw(slow);

        Assert.Same(accepted, (await connecting).Stream);
    }

    [Fact]
    public async Task Connect_AgentOfTheSessionIsSlow_HedgesOnlyAtItsOtherTunnel()
    {
        var upstreams = Add(3);
        foreach (var (upstream, agent) in upstreams.Zip([1UL, 1UL, 2UL]))
            (upstream.Agent, upstream.OnOpen) = (agent, Never);

        var connecting = Connect(TestContext.Current.CancellationToken, agent: 1);
        for (var share = 0; share < 3; share++)
            Assert.Equal(TimeSpan.FromMilliseconds(3334), await _time.ElapseAsync(typeof(OpenRace)));
        _time.Advance(Share);

        Assert.Equal(ProxyError.UpstreamTimeout, (await connecting).Error);
        Assert.Equal([1, 1, 0], upstreams.Select(u => u.Opens));
    }

    [Theory]
    [InlineData(StreamError.TooManyStreams, 0)]
    [InlineData(StreamError.ServiceUnreachable, 1)]
    public async Task Connect_AgentOfTheSessionRefuses_TriesAnotherUnlessItIsOnlyFull(StreamError refusal, int opensOfTheOther)
    {
        var upstreams = Add(2);
        (upstreams[0].Agent, upstreams[1].Agent) = (1, 2);
        upstreams[0].OnOpen = _ => throw new StreamException(refusal, "no");

        await Connect(TestContext.Current.CancellationToken, agent: 1);

        Assert.Equal([1, opensOfTheOther], upstreams.Select(u => u.Opens));
    }

    [Fact]
    public async Task Connect_ServiceOfTheSessionTimesOut_SkipsTheOtherTunnelsOfItsAgent()
    {
        var upstreams = Add(4);
        foreach (var upstream in upstreams[..3])
            (upstream.Agent, upstream.OnOpen) = (1, _ => throw new StreamException(StreamError.ServiceTimeout, "no answer"));
        upstreams[3].Agent = 2;

        await Connect(TestContext.Current.CancellationToken, agent: 1);

        Assert.Equal([1, 0, 0, 1], upstreams.Select(u => u.Opens));
    }

    [Fact]
    public void Address_WhoseAgentIsEjected_LeadsToOneSubstitute()
    {
        var upstreams = Add(3);
        foreach (var (upstream, name) in upstreams.Zip(["a", "b", "c"]))
            upstream.Agent = AgentKeys.Of(name, "e");
        var first = AgentOfTheClient();

        upstreams.Single(u => u.Agent == first).OpenFailed(StreamError.ServiceUnreachable);

        var substitute = Assert.Single(Enumerable.Range(0, 20).Select(_ => AgentOfTheClient()).Distinct());
        Assert.Contains(substitute, upstreams.Select(u => u.Agent).Except([first]));

        ulong AgentOfTheClient() => AgentKeys.OfAddress(Pico.Core.Endpoints.SessionRule.Address, _routes.Endpoints.Single(), System.Net.IPAddress.Loopback);
    }

    [Fact]
    public async Task Connect_ClientGoesAway_BlamesNoUpstream()
    {
        var upstream = Add(2)[0];
        using var client = new CancellationTokenSource();
        foreach (var each in _routes.Endpoints.Single().Upstreams.ToArray())
            ((TestUpstream)each).OnOpen = Never;

        var connecting = Connect(client.Token);
        await client.CancelAsync();

        Assert.Equal(ProxyError.ClientGone, (await connecting).Error);
        Assert.False(upstream.IsEjected);
    }

    [Fact]
    public async Task Connect_BesideAnEndpointThatUsesAllItsHedges_StillGetsItsOwn()
    {
        var (hanging, others) = (Add(2, "hanging"), Add(2));
        var opens = 0;
        foreach (var each in hanging.Concat(others))
        {
            each.OnOpen = cancellation =>
            {
                Interlocked.Increment(ref opens);
                return Never(cancellation);
            };
        }

        using var clients = new CancellationTokenSource();
        var connecting = Enumerable.Range(0, Hedges.MaxPerEndpoint).Select(_ => Connect(clients.Token, id: "hanging")).ToList();
        _time.Advance(Share);
        await Eventually.TrueAsync(() => Volatile.Read(ref opens) == 2 * Hedges.MaxPerEndpoint);

        connecting.Add(Connect(clients.Token));
        _time.Advance(Share);

        await Eventually.TrueAsync(() => others.All(upstream => upstream.Opens == 1));
        await clients.CancelAsync();
        await Task.WhenAll(connecting);
    }

    private static async ValueTask<TunnelStream> Never(CancellationToken cancellationToken)
    {
        await Task.Delay(Timeout.InfiniteTimeSpan, PacedClock.Shared, cancellationToken);
        throw new InvalidOperationException();
    }

    private TestUpstream[] Add(int count, string id = "e")
    {
        var upstreams = Enumerable.Range(0, count).Select(_ => new TestUpstream(id, _time)).ToArray();
        foreach (var upstream in upstreams)
            _routes.Add(upstream);
        return upstreams;
    }

    private async Task<ConnectResult> Connect(CancellationToken cancellationToken, ulong agent = 0, string id = "e")
    {
        Assert.True(_routes.TryGet(id, out var endpoint));
        if (_connector is null)
        {
            _connector = new UpstreamConnector(UpstreamConnector.DefaultTimeout, TestMetrics.Create(_time), _time);
            _connector.Ejected += (upstream, _) => _ejected.Enqueue(upstream);
        }

        var admitted = new AdmittedClient(IPAddress.Loopback, Token: null, IsAtOwnPort: false);
        return await _connector.ConnectAsync(new(endpoint, admitted, agent), StreamReuse.Any, client: null, trace: default, cancellationToken);
    }
}
