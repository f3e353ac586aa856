using Pico.Core.Endpoints;
using Pico.Server.Errors;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Opening;
using Pico.Server.Upstreams.Pooling;
using Pico.Server.Upstreams.Restarts;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Upstreams.Restarts;

public sealed class RestartWaitTests
{
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(5);

    private readonly TestClock _time = new();
    private readonly TestUpstream _refusing;
    private readonly EndpointUpstreams _endpoint;
    private readonly UpstreamConnector _connector;

    public RestartWaitTests()
    {
        _refusing = new TestUpstream("web", _time);
        _endpoint = new EndpointUpstreams(_refusing);
        _connector = new UpstreamConnector(TimeSpan.Zero, TestMetrics.Create(_time), _time, Wait);
    }

    [Fact]
    public async Task Service_ThatStaysAway_IsWaitedForOnlyAtFirst()
    {
        var first = ConnectAsync();
        Assert.False(first.IsCompleted);

        _time.Advance(2 * Wait);

        Assert.Equal(ProxyError.UpstreamUnreachable, (await first).Error);
        Assert.True(ConnectAsync().IsCompleted);
        _endpoint.NotePresent();
        Assert.False(ConnectAsync().IsCompleted);
    }

    [Fact]
    public async Task Requests_BeyondTheBound_FailAtOnce_AndThoseThatLeaveMakeRoom()
    {
        using var leaving = new CancellationTokenSource();
        var waiting = Enumerable.Range(0, Absence.MaxWaiting).Select(_ => ConnectAsync(leaving.Token)).ToArray();

        Assert.DoesNotContain(waiting, request => request.IsCompleted);
        Assert.True(ConnectAsync().IsCompleted);
        await leaving.CancelAsync();
        Assert.All(await Task.WhenAll(waiting), result => Assert.Equal(ProxyError.ClientGone, result.Error));
        Assert.False(ConnectAsync().IsCompleted);
        Assert.Equal(0, _refusing.Outstanding);
    }

    [Fact]
    public async Task Requests_ThatWait_AreWokenOneAtATime()
    {
        using var leaving = new CancellationTokenSource();
        var waiting = Enumerable.Range(0, 100).Select(_ => ConnectAsync(leaving.Token)).ToArray();
        var opens = _refusing.Opens;

        Assert.Equal(waiting.Length + 1, _time.TimeLeftOf(typeof(Absence)).Count); // each request has a time-out, and all share one probe
        _time.Advance(Absence.ProbeInterval);

        await Eventually.TrueAsync(() => _refusing.Opens == opens + 1);
        await leaving.CancelAsync();
        await Task.WhenAll(waiting);
        Assert.Equal(opens + 1, _refusing.Opens);
        await Eventually.TrueAsync(() => _time.Timers.Count == 0);
    }

    [Fact]
    public async Task Request_WhoseRuleChangedBeforeItsFirstTry_NeitherOpensAStreamNorWaits()
    {
        _endpoint.Policy = new() { Access = AccessRule.Nobody };

        var request = ConnectAsync();

        Assert.True(request.IsCompleted);
        Assert.Equal(ProxyError.NoAvailableUpstreams, (await request).Error);
        Assert.Equal(0, _refusing.Opens);
    }

    [Fact]
    public async Task Request_WhoseRuleChangedSinceItsAdmission_IsNotTriedAgain()
    {
        var waiting = ConnectAsync();
        _endpoint.Policy = new() { Access = AccessRule.Nobody };

        _endpoint.NotePresent();

        Assert.Equal(ProxyError.UpstreamUnreachable, (await waiting).Error);
        Assert.Equal(1, _refusing.Opens);
    }

    [Fact]
    public void Endpoint_WithoutUpstreams_IsExpectedForTwiceTheWait()
    {
        var routes = TestParts.Routes(_time, default(EndpointDefaults) with { RestartWait = Wait });
        routes.Add(_refusing);
        routes.Remove(_refusing);

        Assert.Equal(0, routes.Count);
        Assert.True(routes.TryRoute("WEB", out _));
        _time.Advance(2 * Wait);
        Assert.False(routes.TryRoute("web", out _));
    }

    private Task<ConnectResult> ConnectAsync(CancellationToken client = default) =>
        _connector.ConnectAsync(new(_endpoint, default), StreamReuse.Any, null, default, client).AsTask();
}
