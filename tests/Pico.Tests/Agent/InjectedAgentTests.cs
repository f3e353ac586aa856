using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent;
using Pico.Agent.Local;
using Pico.Agent.Tunnels;
using Pico.AgentCommands.Endpoints;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Agent;

/// <summary>An agent in a pod: it follows the controller's verdict, and answers the kubelet's probes and hooks.</summary>
public sealed class InjectedAgentTests : IDisposable
{
    private const string Key = "0123456789abcdef";
    private const string Labels = "app=\"web\"\npico.dev/agent=\"sidecar\"";
    private static readonly TimeSpan Poll = TimeSpan.FromSeconds(5);

    private readonly TempFolder _folder = new();
    private readonly TestClock _clock = new();
    private readonly TestService _service = new() { Serve = TestService.EchoAsync };
    private volatile bool _isWithheld;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _folder.Dispose();
        _service.Dispose();
    }

    [Fact]
    public async Task Gate_FollowsTheVerdict_AndKeepsTheLastOneForEver()
    {
        using var gate = Watch(Labels, "");
        Assert.True(_isWithheld);

        foreach (var (verdict, isWithheld) in new[] { ("true", false), ("false", true) })
        {
            _folder.Write("pico-ready", verdict);
            _clock.Advance(Poll);
            await Eventually.TrueAsync(() => _isWithheld == isWithheld);
        }

        _clock.Advance(TimeSpan.FromHours(1));
        Assert.True(_isWithheld);
    }

    [Theory]
    [InlineData(Labels, "", false)]
    [InlineData("", "", true)]
    [InlineData("app=\"web\"", "true", true)]
    public void Gate_WithoutAVerdictForHalfAMinute_Opens_ButNeverInACopyOfThePod(string labels, string verdict, bool staysClosed)
    {
        using var gate = Watch(labels, verdict);

        _clock.Advance(PodGate.VerdictTimeout - Poll);
        Assert.True(_isWithheld);
        _clock.Advance(Poll);

        Assert.Equal(staysClosed, _isWithheld);
    }

    [Fact(Timeout = 60_000)]
    public async Task Agent_OfAPodThatWaitsForItsGates_TurnsReadyWithoutRegistering_ButNotWhileAContainerIsUnready()
    {
        await using var node = new TestNode();
        var options = new AgentOptions { Servers = [node.Url], Connections = 1, Endpoints = [_service.Spec()] };
        await using var agent = new PicoAgent(options, NullLoggerFactory.Instance, _clock);
        _folder.Write("pico-ready", "false");
        using var gate = PodGate.Watch(_folder.Write("labels", Labels), agent.Withhold, agent.BecomeReadyWhenConnected, _clock, NullLogger.Instance);
        using var stop = new CancellationTokenSource();
        var run = agent.RunAsync(stop.Token);
        var (_, handler) = await node.NextTunnelAsync(TestContext.Current.CancellationToken);
        await Eventually.TrueAsync(() => agent.Tunnels.Sessions is [{ Registrar.FirstPass.IsCompleted: true }]);
        Assert.False(agent.WhenReady.IsCompleted);

        _folder.Write("pico-ready", "gated");
        _clock.Advance(Poll);
        await agent.WhenReady.WaitAsync(Cancellation);
        Assert.Equal(0, agent.Tunnels.Sessions[0].Registrar.Count);
        _folder.Write("pico-ready", "true");
        _clock.Advance(Poll);

        Assert.Equal("echo", (await handler.Registered.Reader.ReadAsync(Cancellation)).EndpointId);
        await stop.CancelAsync();
        await _clock.RunUntilAsync(run);
    }

    [Fact]
    public void Gate_OfAPodThatWaitsForItsGates_StaysClosedForEver()
    {
        using var gate = Watch(Labels, "gated");

        _clock.Advance(TimeSpan.FromHours(1));

        Assert.True(_isWithheld);
    }

    [Fact]
    public void Agent_WithLabelsThatNoInjectorGaveIt_HasNoGate() =>
        Assert.Null(PodGate.Watch(_folder.Write("labels", ""), _ => { }, () => { }, _clock, NullLogger.Instance));

    [Fact(Timeout = 60_000)]
    public async Task Endpoints_ThatAreWithheld_AreWithdrawn_WhileTheirStreamsGoOn()
    {
        await using var node = new TestNode();
        await using var agent = Start(node);
        var (tunnel, handler) = await node.NextTunnelAsync(TestContext.Current.CancellationToken);
        var registration = await handler.Registered.Reader.ReadAsync(Cancellation);
        await using var stream = await tunnel.OpenAsync(new() { RegistrationId = registration.Id, Protocol = registration.Protocol }, Cancellation);

        agent.Agent.Withhold(true);
        Assert.Equal(registration.Id, await handler.Deregistered.Reader.ReadAsync(Cancellation));
        await stream.WriteAsync(new byte[1], Cancellation);
        Assert.Equal(1, (await stream.Input.ReadAsync(Cancellation)).Buffer.Length);
        agent.Agent.Withhold(false);

        Assert.Equal(registration.EndpointId, (await handler.Registered.Reader.ReadAsync(Cancellation)).EndpointId);
    }

    [Fact(Timeout = 60_000)]
    public async Task HookOfAContainer_ThatAloneIsRestarted_LeavesTheAgentServing()
    {
        await using var node = new TestNode();
        await using var agent = Start(node);
        await agent.Agent.WhenReady.WaitAsync(TestContext.Current.CancellationToken);
        using var http = Client(agent);

        var hook = http.GetStringAsync($"/drain/{Key}?for=container", Cancellation);
        Assert.Equal(TimeSpan.FromSeconds(2), await _clock.ElapseAsync(typeof(AgentPages)));

        Assert.Equal("not draining\n", await hook);
        Assert.Equal("ready\n", await http.GetStringAsync("/ready", Cancellation));
    }

    [Fact(Timeout = 60_000)]
    public async Task Pod_ThatEnds_HoldsItsContainersUntilTheDrain_AndItsProbesPassUntilSigterm()
    {
        await using var node = new TestNode();
        await using var agent = Start(node);
        await agent.Agent.WhenReady.WaitAsync(TestContext.Current.CancellationToken);
        using var http = Client(agent);
        var hook = http.GetStringAsync($"/drain/{Key}?for=container", Cancellation);
        await _clock.WhenTimerAsync(typeof(AgentPages));

        Assert.Equal("drained\n", await http.GetStringAsync($"/drain/{Key}?for=agent", Cancellation));
        Assert.Equal("drained\n", await hook);
        Assert.Equal(TimeSpan.FromSeconds(5), await _clock.ElapseAsync(new(typeof(PicoAgent), "RunAsync")));

        var address = $"localhost:{agent.Agent.LocalAddress!.Port}";
        Assert.Equal(0, (await CommandLine.RunAsync("probe", "--bind-addr", address)).ExitCode);
        Assert.Equal(0, (await CommandLine.RunAsync("probe", "--ready", "--bind-addr", address)).ExitCode);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await http.GetAsync("/ready", Cancellation)).StatusCode);
        Assert.False(agent.Run.IsCompleted);
    }

    [Theory(Timeout = 60_000)]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public async Task ReadinessProbe_BeforeTheFirstRegistration_WaitsForItAMoment(bool registers, int exitCode)
    {
        var refuses = true;
        await using var node = new TestNode { Judge = _ => Volatile.Read(ref refuses) ? "not yet" : null };
        await using var agent = Start(node);
        var (_, handler) = await node.NextTunnelAsync(TestContext.Current.CancellationToken);
        await handler.Registered.Reader.ReadAsync(Cancellation);
        var retry = await _clock.WhenTimerAsync(typeof(Registrar));
        Assert.InRange(retry, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1.5));

        var probe = CommandLine.RunAsync("probe", "--ready", "--bind-addr", $"localhost:{agent.Agent.LocalAddress!.Port}");
        Assert.Equal(TimeSpan.FromSeconds(4), await _clock.WhenTimerAsync(typeof(AgentPages)));
        Volatile.Write(ref refuses, !registers);
        _clock.Advance(registers ? retry : TimeSpan.FromSeconds(4));

        Assert.Equal(exitCode, (await probe).ExitCode);
    }

    [Fact(Timeout = 60_000)]
    public async Task AgentOfAService_IsReadyOnceAServerHasAcceptedIt_EvenWithNothingRegistered_AndStaysReady()
    {
        await using var node = new TestNode { Answer = TestNode.Unauthorized };
        await using var agent = Start(node);
        agent.Agent.Withhold(true);
        using var http = Client(agent);
        await node.Requests.Reader.ReadAsync(TestContext.Current.CancellationToken);
        await _clock.ElapseAsync(typeof(Readiness));
        Assert.Equal((true, false), (await IsReadyAsync("kubelet"), await IsReadyAsync("rollout")));

        node.Answer = "101 Switching Protocols";
        await _clock.RunUntilAsync(Eventually.TrueAsync("the agent is ready", TimeSpan.FromSeconds(40), _ => IsReadyAsync("rollout")), speed: 20);
        node.Answer = TestNode.Unauthorized;
        await node.Tunnels.Reader.WaitToReadAsync(Cancellation);
        while (node.Tunnels.Reader.TryRead(out var opened))
            await opened.Tunnel.DisposeAsync();
        await Eventually.TrueAsync(
            "the agent has no tunnel", TimeSpan.FromSeconds(30),
            async token => !(await http.GetStringAsync("/status", token)).Contains($"\"{node.Id}\"", StringComparison.Ordinal));

        Assert.True(await IsReadyAsync("rollout"));

        async Task<bool> IsReadyAsync(string caller) => (await http.GetAsync($"/ready?for={caller}", Cancellation)).IsSuccessStatusCode;
    }

    [Fact(Timeout = 60_000)]
    public async Task AgentOfAService_WhoseEndpointIsRefused_StaysUnready()
    {
        await using var node = new TestNode { Judge = _ => "not permitted" };
        await using var agent = Start(node);
        using var http = Client(agent);
        await _clock.WhenTimerAsync(typeof(Registrar));

        await _clock.RunUntilAsync(agent.Agent.WhenReady, speed: 20);

        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await http.GetAsync("/ready?for=rollout", TestContext.Current.CancellationToken)).StatusCode);
    }

    // The pause is random, so it is not a whole number of milliseconds. A timer that fired early would make the agent spin for the remainder.
    [Fact(Timeout = 60_000)]
    public async Task Endpoint_ThatIsRefused_IsRegisteredAgainWhenItsTimerFires()
    {
        await using var node = new TestNode { Judge = _ => "not permitted" };
        await using var agent = Start(node);
        var (_, handler) = await node.NextTunnelAsync(TestContext.Current.CancellationToken);
        var refused = await handler.Registered.Reader.ReadAsync(Cancellation);

        await _clock.ElapseAsync(typeof(Registrar));

        Assert.Equal(refused.EndpointId, (await handler.Registered.Reader.ReadAsync(Cancellation)).EndpointId);
    }

    private static HttpClient Client(RunningAgent agent) =>
        new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://{agent.Agent.LocalAddress}") };

    private PodGate? Watch(string labels, string verdict)
    {
        _folder.Write("pico-ready", verdict);
        return PodGate.Watch(_folder.Write("labels", labels), isWithheld => _isWithheld = isWithheld, () => { }, _clock, NullLogger.Instance);
    }

    private RunningAgent Start(TestNode node) => new(
        new() { Servers = [node.Url], Connections = 1, Endpoints = [_service.Spec()], BindAddress = "127.0.0.1:0", DrainKey = Key }, time: _clock);
}
