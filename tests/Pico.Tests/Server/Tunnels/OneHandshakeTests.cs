using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Agent.Tunnels;
using Pico.Server.Cluster;
using Pico.Server.Hosting;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using HttpService = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Server.Tunnels;

/// <summary>
/// A resume that finds no tunnel becomes a new one on the same connection. To an agent, a balancer that leads to other nodes is the same as a restart.
/// The agent's clock stands still, so it makes no dial that follows a pause.
/// </summary>
public sealed class OneHandshakeTests : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly TestClock _clock = new(PacedClock.Shared.GetUtcNow());
    private readonly RecordingLogger _log = new();
    private readonly HttpClient _http = new() { DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };
    private readonly TaskCompletionSource _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private HttpService _service = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _service = await HttpService.StartAsync(HttpProtocols.Http1, async context =>
    {
        if (context.Request.Path == "/held" && _arrived.TrySetResult())
            await _released.Task.WaitAsync(context.RequestAborted);
        await context.Response.WriteAsync("ok", context.RequestAborted);
    });

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _service.DisposeAsync();
        _log.Dispose();
    }

    [Theory(Timeout = 180_000)]
    [InlineData("node-1")]
    [InlineData("another-name")]
    public async Task Server_ThatRestarts_GetsOneConnectionForEachTunnel_AndTheNewTunnelsResume(string nodeId)
    {
        await using var before = await StartServerAsync();
        await using var after = await StartServerAsync(options => options.NodeId = nodeId);
        using var balancer = new TcpRelay(before.Server.UpstreamAddress, TcpRelay.Secluded);
        await using var agent = await StartAgentAsync(balancer, before, tunnels: 2);

        await MoveAsync(balancer, after, tunnels: 2);

        AssertDials(4, balancer);
        Assert.Equal(HttpStatusCode.OK, await PostAsync(after, "/"));
        balancer.Cut();
        await Eventually.TrueAsync(() => Logged("resumed at") == 2);
    }

    [Fact(Timeout = 180_000)]
    public async Task Cluster_ThatRestarts_OpensTheTunnelAtTheNodeThatHasAskedTheFormerOne()
    {
        await using var before = await StartServerAsync(options => options.NodeId = "node-0");
        await using var after = await TestCluster.StartAsync(2, static options => options.GracePeriod = TimeSpan.Zero);
        using var balancer = new TcpRelay(before.Server.UpstreamAddress, TcpRelay.Secluded);
        await using var agent = await StartAgentAsync(balancer, before);

        await MoveAsync(balancer, after[1]);

        await _log.WaitForAsync("tunnel no longer exists", Patience);
        AssertDials(2, balancer);
        Assert.Equal(HttpStatusCode.OK, await PostAsync(after[1], "/"));
    }

    [Fact(Timeout = 180_000)]
    public async Task Node_ThatIsAboutToBeReady_LetsBothTunnelsWait_AndTakesBoth()
    {
        await using var before = await StartServerAsync();
        using var balancer = new TcpRelay(before.Server.UpstreamAddress, TcpRelay.Secluded);
        await using var agent = await StartAgentAsync(balancer, before, tunnels: 2);
        var nodeClock = new TestClock(PacedClock.Shared.GetUtcNow());
        // With a key, a node first listens for a former cluster.
        await using var after = await LaunchJoiningAsync([], nodeClock);

        Move(balancer, after);
        Assert.Equal(TimeSpan.FromSeconds(2), await nodeClock.WhenTimerAsync(typeof(ResumeRouter), count: 2));
        await nodeClock.ElapseAsync(new(typeof(FirstNode), "WaitForFormerClusterAsync"));

        await WhenRegisteredAsync(after, tunnels: 2);
        await Eventually.TrueAsync(() => Logged("node-1 closed: it cannot be resumed: Server node-1 is gone") == 2);
        AssertDials(4, balancer);
    }

    [Fact(Timeout = 180_000)]
    public async Task Node_ThatIsAboutToBeReady_AnswersATunnelWithARequestAtOnce_AndDoesNotCallItGone()
    {
        await using var own = await StartServerAsync(time: new TestClock(PacedClock.Shared.GetUtcNow())); // it waits for ever
        using var balancer = new TcpRelay(own.Server.UpstreamAddress);
        await using var agent = await StartAgentAsync(balancer, own);
        await using var fresh = await LaunchJoiningAsync([], new TestClock(PacedClock.Shared.GetUtcNow()));
        var posting = PostAsync(own, "/held");
        await _arrived.Task.WaitAsync(Cancel);

        await MoveAsync(balancer, fresh);
        balancer.Target = own.Server.UpstreamAddress;
        Assert.InRange(await _clock.ElapseAsync(new(typeof(TunnelResumer), "ResumeAsync")), TimeSpan.FromMilliseconds(50), TimeSpan.FromMilliseconds(100));
        _released.SetResult();

        Assert.Equal(HttpStatusCode.OK, await posting);
    }

    [Fact(Timeout = 180_000)]
    public async Task Node_ThatCannotJoin_OpensANewTunnel_AndTheOldOneKeepsItsRequest()
    {
        await using var own = await StartServerAsync(time: new TestClock(PacedClock.Shared.GetUtcNow())); // it waits for ever
        await using var stranger = await LaunchJoiningAsync([$"{own.Server.ProxyAddress}"]);
        using var balancer = new TcpRelay(own.Server.UpstreamAddress, TcpRelay.Secluded);
        await using var agent = await StartAgentAsync(balancer, own);
        var posting = PostAsync(own, "/held");
        await _arrived.Task.WaitAsync(Cancel);

        await MoveAsync(balancer, stranger);
        AssertDials(2, balancer);
        balancer.Target = own.Server.UpstreamAddress;
        Assert.InRange(await _clock.ElapseAsync(new(typeof(TunnelResumer), "ResumeAsync")), TimeSpan.FromMilliseconds(50), TimeSpan.FromMilliseconds(100));
        _released.SetResult();

        Assert.Equal(HttpStatusCode.OK, await posting);
        Assert.Equal(0, Logged("cannot be resumed"));
    }

    [Fact(Timeout = 180_000)]
    public async Task NewTunnel_BeyondTheLimit_IsRefused_AndTheAgentHearsThatTheOldOneIsGone()
    {
        await using var before = await StartServerAsync();
        await using var after = await StartServerAsync(static options => options.Upstream.MaxTunnels = 1);
        using var balancer = new TcpRelay(before.Server.UpstreamAddress);
        await using var agent = await StartAgentAsync(balancer, before, tunnels: 2);

        await MoveAsync(balancer, after);

        await Eventually.TrueAsync(() => Logged("node-1 closed: it cannot be resumed") == 2);
        Assert.Single((await after.StatusAsync()).Tunnels);
    }

    [Fact(Timeout = 180_000)]
    public async Task NewTunnel_HasOnlyTheRightsOfItsToken()
    {
        await using var before = await StartServerAsync();
        await using var after = await StartServerAsync(static options => options.Upstream.Auth.PublicKey = TokenMint.Es256Key);
        using var balancer = new TcpRelay(before.Server.UpstreamAddress);
        var token = TokenMint.Create("ES256", _clock.Start, new { endpoints = new[] { "other" } });
        await using var agent = await StartAgentAsync(balancer, before, token: token);

        Move(balancer, after);

        await Eventually.TrueAsync(() => _log.Messages.Any(static line => line.Message.Contains("permit", StringComparison.Ordinal)));
        Assert.Empty(Assert.Single((await after.StatusAsync()).Tunnels).Endpoints);
    }

    [Fact(Timeout = 180_000)]
    public async Task Tunnels_ThatKeepEndingAtOnce_AreNotReplacedWithoutAPauseForEver()
    {
        await using var first = await StartServerAsync();
        using var balancer = new TcpRelay(first.Server.UpstreamAddress);
        await using var agent = await StartAgentAsync(balancer, first);
        await using var second = await StartServerAsync();
        await using var third = await StartServerAsync();
        await using var fourth = await StartServerAsync();
        foreach (var next in new[] { second, third, fourth })
            await MoveAsync(balancer, next);
        await using var last = await StartServerAsync();

        Move(balancer, last);

        await _log.WaitForAsync("Tunnel connection failed; ", Patience);
        Assert.Empty((await last.StatusAsync()).Tunnels);
    }

    private static void JoinNobody(ServerOptions options, string[] targets)
    {
        options.GracePeriod = TimeSpan.Zero;
        options.NodeId = "node-2";
        options.Cluster.BindAddress = "127.0.0.1:0";
        options.Cluster.Key = TestCluster.CreateKey();
        options.Cluster.Join = targets;
        options.Cluster.JoinTimeout = TimeSpan.FromMinutes(10);
    }

    /// <summary>It does not wait at its end for the tunnels that were taken from it.</summary>
    private static Task<TestServer> StartServerAsync(Action<ServerOptions>? configure = null, TimeProvider? time = null) =>
        TestServer.StartAsync((options => options.GracePeriod = TimeSpan.Zero) + configure, time: time);

    private static Task<TestServer> LaunchJoiningAsync(string[] targets, TimeProvider? time = null) =>
        TestServer.LaunchAsync(options => JoinNobody(options, targets), time: time);

    private static void Move(TcpRelay balancer, TestServer server)
    {
        balancer.Target = server.Server.UpstreamAddress;
        balancer.Cut();
    }

    private static Task MoveAsync(TcpRelay balancer, TestServer server, int tunnels = 1)
    {
        Move(balancer, server);
        return WhenRegisteredAsync(server, tunnels);
    }

    private static async Task WhenRegisteredAsync(TestServer server, int tunnels) =>
        await server.StatusAsync(status => status.Tunnels.Count(static tunnel => tunnel.Endpoints.Count == 1) == tunnels);

    private int Logged(string text) => _log.Messages.Count(line => line.Message.Contains(text, StringComparison.Ordinal));

    private void AssertDials(int expected, TcpRelay balancer) => Assert.True(
        balancer.Passed == expected,
        $"{balancer.Passed} dials, not {expected}. The agent's log:\n{string.Join('\n', _log.Messages.Select(static line => line.Message))}");

    private async Task<RunningAgent> StartAgentAsync(TcpRelay balancer, TestServer server, int tunnels = 1, string token = "")
    {
        var endpoints = EndpointSpecParser.Parse([$"web/{_service.Port}"], []);
        var options = new AgentOptions { Endpoints = endpoints, Servers = [balancer.Url], Connections = tunnels, Token = token, GracePeriod = TimeSpan.Zero };
        var agent = new RunningAgent(options, _log, _clock);
        await WhenRegisteredAsync(server, tunnels);
        return agent;
    }

    private async Task<HttpStatusCode> PostAsync(TestServer server, string path)
    {
        using var response = await _http.PostAsync(new Uri($"http://{server.Server.ProxyAddress}{path}"), content: null, Cancel);
        return response.StatusCode;
    }
}
