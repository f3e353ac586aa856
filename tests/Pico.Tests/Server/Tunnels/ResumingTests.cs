using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Core;
using Pico.Server.Upstreams.Opening;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using HttpService = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Server.Tunnels;

/// <summary>Real agents and nodes with a balancer between them. A lone node's clock stands still, so whatever happens has not waited for a time-out.</summary>
public sealed class ResumingTests : IAsyncLifetime
{
    private readonly TestClock _clock = new(PacedClock.Shared.GetUtcNow());
    private readonly RecordingLogger _log = new();
    private readonly HttpClient _http = new() { DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };
    private readonly Channel<TaskCompletionSource> _held = Channel.CreateUnbounded<TaskCompletionSource>();
    private HttpService _service = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _service = await HttpService.StartAsync(HttpProtocols.Http1, async context =>
    {
        if (context.Request.Path == "/held")
        {
            var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _held.Writer.TryWrite(release);
            await release.Task.WaitAsync(context.RequestAborted);
        }

        await context.Response.WriteAsync("ok", context.RequestAborted);
    });

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _service.DisposeAsync();
        _log.Dispose();
    }

    [Theory(Timeout = 180_000)]
    [InlineData("ws")]
    [InlineData("wss")]
    public async Task Post_WhoseConnectionIsCutAgainAndAgain_IsAnsweredOnce(string scheme)
    {
        using var folder = new TlsFolder();
        using var authority = new TestAuthority("authority");
        using var certificate = authority.Issue("pico.test");
        folder.Write(certificate);
        await using var server = await TestServer.StartAsync(scheme == "wss" ? options => folder.Set(options.Upstream.Tls) : null, _log, _clock);
        using var balancer = new TcpRelay(server.Server.UpstreamAddress);
        await using var agent = await StartAgentAsync(new Uri($"{scheme}://{balancer.Url.Authority}"));
        var posting = PostAsync(server, "/held");
        var release = await _held.Reader.ReadAsync(Cancel);

        for (var cuts = 1; cuts <= 3; cuts++)
        {
            balancer.Cut();
            await Eventually.TrueAsync(() => Logged("resumed from") >= cuts);
        }

        release.SetResult();
        Assert.Equal(HttpStatusCode.OK, await posting);
        Assert.Equal((0, 1), (_held.Reader.Count, Logged("connected from")));
    }

    [Fact(Timeout = 180_000)]
    public async Task Tunnel_WhoseAgentReachesAnotherNode_KeepsItsStreamAndIsReplaced()
    {
        await using var cluster = await TestCluster.StartAsync(2);
        using var balancer = new TcpRelay(cluster[0].Server.UpstreamAddress);
        await using var agent = await StartAgentAsync(balancer.Url);
        var posting = PostAsync(cluster[0], "/held");
        var release = await _held.Reader.ReadAsync(Cancel);

        balancer.Target = cluster[1].Server.UpstreamAddress;
        balancer.Silence();

        await cluster[1].StatusAsync(status => status.Tunnels is [{ Endpoints.Count: 1 }]);
        await cluster[0].StatusAsync(status => status.Tunnels is [{ Endpoints.Count: 0 }]);
        release.SetResult();
        Assert.Equal(HttpStatusCode.OK, await posting);
        await cluster[0].StatusAsync(status => status.Tunnels.Count == 0);
        Assert.Equal(HttpStatusCode.OK, await PostAsync(cluster[0], "/"));
    }

    [Fact(Timeout = 180_000)]
    public async Task Agent_ThatIsKilled_LeavesNewRequestsToItsReplicaAtOnce_AndItsOwnEndAfterFiveSeconds()
    {
        await using var server = await TestServer.StartAsync(loggers: _log, time: _clock);
        using var balancer = new TcpRelay(server.Server.UpstreamAddress);
        await using var killed = await StartAgentAsync(balancer.Url);
        var posting = PostAsync(server, "/held");
        await _held.Reader.ReadAsync(Cancel);
        await using var replica = await StartAgentAsync(new Uri($"ws://{server.Server.UpstreamAddress}"));

        await KillAsync(balancer);

        for (var i = 0; i < 20; i++)
            Assert.Equal(HttpStatusCode.OK, await PostAsync(server, "/"));
        Assert.False(posting.IsCompleted);
        _clock.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(HttpStatusCode.BadGateway, await posting);
    }

    [Fact(Timeout = 180_000)]
    public async Task Post_ThatWaitsForAKilledAgent_GoesToItsSuccessor()
    {
        await using var server = await TestServer.StartAsync(loggers: _log, time: _clock);
        using var balancer = new TcpRelay(server.Server.UpstreamAddress);
        await using var killed = await StartAgentAsync(balancer.Url);
        Assert.Equal(HttpStatusCode.OK, await PostAsync(server, "/")); // its stream is kept
        await KillAsync(balancer);

        var posting = PostAsync(server, "/");
        Assert.Equal(TimeSpan.FromMilliseconds(100), await _clock.WhenTimerAsync(new(typeof(OpenRace), "NextAsync")));
        await using var successor = await StartAgentAsync(new Uri($"ws://{server.Server.UpstreamAddress}"));
        _clock.Advance(TimeSpan.FromMilliseconds(100));

        Assert.Equal(HttpStatusCode.OK, await posting);
    }

    [Fact(Timeout = 180_000)]
    public async Task Post_ThatHasWaitedLongForAKilledAgent_GoesToItsSuccessorWhileTheClockStandsStill()
    {
        await using var server = await TestServer.StartAsync(loggers: _log, time: _clock);
        using var balancer = new TcpRelay(server.Server.UpstreamAddress);
        await using var killed = await StartAgentAsync(balancer.Url);
        await KillAsync(balancer);
        var posting = PostAsync(server, "/");
        await _clock.ElapseAsync(new(typeof(OpenRace), "NextAsync"));
        var shareOfConnectTimeout = await _clock.WhenTimerAsync(new(typeof(OpenRace), "AwaitShareAsync"));
        Assert.InRange(shareOfConnectTimeout.TotalSeconds, 3.3, 3.4);

        await using var successor = await StartAgentAsync(new Uri($"ws://{server.Server.UpstreamAddress}"));

        Assert.Equal(HttpStatusCode.OK, await posting);
    }

    [Fact(Timeout = 180_000)]
    public async Task Request_ThatTimesOutWhileTheTunnelHasNoConnection_BlamesTheLine()
    {
        var timeout = TimeSpan.FromSeconds(3);
        await using var server = await TestServer.StartAsync(options => options.Proxy.ConnectTimeout = timeout, _log, _clock);
        using var balancer = new TcpRelay(server.Server.UpstreamAddress);
        await using var killed = await StartAgentAsync(balancer.Url);
        await KillAsync(balancer);

        var asking = _http.GetAsync(new Uri($"http://{server.Server.ProxyAddress}/"), Cancel);
        await _clock.WhenTimerAsync(new(typeof(OpenRace), "NextAsync"));
        _clock.Advance(timeout);

        using var response = await asking;
        Assert.Equal(HttpStatusCode.GatewayTimeout, response.StatusCode);
        Assert.Contains("The link to the agent", await response.Content.ReadAsStringAsync(Cancel), StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    public async Task Agent_ThatStops_IsNotWaitedFor()
    {
        await using var server = await TestServer.StartAsync(loggers: _log, time: _clock);
        await using var agent = await StartAgentAsync(new Uri($"ws://{server.Server.UpstreamAddress}"));

        await agent.StopAsync();

        await server.StatusAsync(status => status.Tunnels.Count == 0);
        Assert.Equal(0, Logged("lost its connection"));
    }

    [Fact(Timeout = 180_000)]
    public async Task Credential_ThatHasExpired_ResumesNothing()
    {
        await using var server = await TestServer.StartAsync(options => options.Upstream.Auth.PublicKey = TokenMint.Es256Key, _log, _clock);
        using var balancer = new TcpRelay(server.Server.UpstreamAddress);
        var token = TokenMint.Create("ES256", _clock.Start, new { endpoints = new[] { "web" } }, lifetime: TimeSpan.FromHours(1));
        using var agentLog = new RecordingLogger();
        await using var agent = await StartAgentAsync(balancer.Url, token, agentLog);
        // The node looks at the expiry only after the tunnel's start.
        Assert.InRange(await _clock.WhenTimerAsync(new(typeof(WallClock), "WaitUntilAsync")), TimeSpan.FromMinutes(59), TimeSpan.FromHours(1));

        _clock.AdjustTime(_clock.Start + TimeSpan.FromHours(2));
        balancer.Cut();

        await Eventually.TrueAsync(() => agentLog.Messages.Any(m => m.Message.Contains("it cannot be resumed", StringComparison.Ordinal)));
        Assert.Equal(0, Logged("resumed from"));
    }

    private int Logged(string text) => _log.Messages.Count(m => m.Message.Contains(text, StringComparison.Ordinal));

    /// <summary>To the node this is the same as a killed agent: a reset, and nothing after it.</summary>
    private Task KillAsync(TcpRelay balancer)
    {
        balancer.Target = null;
        balancer.Cut();
        return Eventually.TrueAsync(() => Logged("lost its connection") == 1);
    }

    private async Task<RunningAgent> StartAgentAsync(Uri server, string token = "", RecordingLogger? log = null)
    {
        var endpoints = EndpointSpecParser.Parse([$"web/{_service.Port}"], []);
        var options = new AgentOptions { Endpoints = endpoints, Servers = [server], Connections = 1, Token = token };
        if (server.Scheme == "wss")
            options.ServerTls = new TlsSettings { Insecure = true };
        var agent = await RunningAgent.StartAsync(options, log);
        return agent;
    }

    private async Task<HttpStatusCode> PostAsync(TestServer server, string path)
    {
        using var content = new StringContent("once");
        using var response = await _http.PostAsync(new Uri($"http://{server.Server.ProxyAddress}{path}"), content, Cancel);
        return response.StatusCode;
    }
}
