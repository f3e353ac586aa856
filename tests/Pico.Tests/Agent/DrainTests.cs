using System.Net;
using Microsoft.Extensions.Logging;
using Pico.Agent;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Cli;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent;

/// <summary>An agent that is asked to drain before it is stopped, as preStop hooks do.</summary>
public sealed class DrainTests
{
    private const string Key = "0123456789abcdef";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    [Theory]
    [InlineData("/drain")]
    [InlineData("/drain/" + Key)]
    [InlineData("//drain/" + Key)]
    public async Task Drain_IsAnswered_WhenEverythingIsWithdrawnAndFinished(string path)
    {
        await using var node = new TestNode();
        using var service = new TestService();
        await using var agent = Start(node, service, protocol: EndpointProtocol.Http);
        using var soon = new CancellationTokenSource(Patience, PacedClock.Shared);
        var (tunnel, handler) = await node.NextTunnelAsync(soon.Token);
        var registration = await handler.Registered.Reader.ReadAsync(soon.Token);
        await using var stream = await tunnel.OpenAsync(new() { RegistrationId = registration.Id, Protocol = registration.Protocol }, soon.Token);
        using var http = Client(agent);

        using var order = new HttpRequestMessage(path == "/drain" ? HttpMethod.Post : HttpMethod.Get, new Uri($"http://{agent.Agent.LocalAddress}{path}"));
        var drained = http.SendAsync(order, soon.Token);
        while ((await http.GetAsync("/ready", soon.Token)).StatusCode != HttpStatusCode.ServiceUnavailable)
            soon.Token.ThrowIfCancellationRequested();
        Assert.False(drained.IsCompleted);
        stream.Abort(StreamError.Cancelled);

        Assert.Equal(HttpStatusCode.OK, (await drained).StatusCode);
        Assert.False(agent.Run.IsCompleted);
        Assert.Equal("drained\n", await http.GetStringAsync("/drain/" + Key, soon.Token));
    }

    [Theory]
    [InlineData("/drain/")]
    [InlineData("/drain/0123456789abcdee")]
    [InlineData("/drainage")]
    public async Task Drain_WithAWrongKey_IsRefused(string path)
    {
        await using var node = new TestNode();
        using var service = new TestService();
        await using var agent = Start(node, service);
        using var http = Client(agent);

        using var answer = await http.GetAsync(path, TestContext.Current.CancellationToken);

        Assert.Equal(HttpStatusCode.Forbidden, answer.StatusCode);
        Assert.Equal("ok\n", await http.GetStringAsync("/health", TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData("GET", "Accept")]
    [InlineData("POST", "Origin")]
    [InlineData("POST", "Sec-Fetch-Site")]
    public async Task Drain_AskedForByAPageInABrowser_IsRefused(string method, string field)
    {
        await using var node = new TestNode();
        using var service = new TestService();
        await using var agent = Start(node, service);
        using var http = Client(agent);
        using var request = new HttpRequestMessage(new HttpMethod(method), "/drain") { Headers = { { field, "*/*" } } };

        using var answer = await http.SendAsync(request, TestContext.Current.CancellationToken);

        Assert.Equal(HttpStatusCode.Forbidden, answer.StatusCode);
    }

    [Fact]
    public async Task DrainVerb_AsksTheAgentOnThisHost_AndWaits()
    {
        await using var node = new TestNode();
        using var service = new TestService();
        await using var agent = Start(node, service);
        await agent.Agent.WhenReady.WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken);

        var (exitCode, _, error) = await CommandLine.RunAsync("drain", "--bind-addr", $"localhost:{agent.Agent.LocalAddress!.Port}");

        Assert.Equal((0, ""), (exitCode, error));
        using var http = Client(agent);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await http.GetAsync("/ready", TestContext.Current.CancellationToken)).StatusCode);
    }

    [Fact]
    public async Task DrainVerb_WithoutAnAgent_SaysSo()
    {
        var (exitCode, _, error) = await CommandLine.RunAsync("drain", "--bind-addr", "localhost:1");

        Assert.Equal(1, exitCode);
        Assert.Contains("the agent at 127.0.0.1:1 (--bind-addr) cannot be reached", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, HttpStatusCode.ServiceUnavailable)]
    [InlineData(false, HttpStatusCode.OK)]
    public async Task StrictReadiness_SaysNo_WhenNothingIsRegisteredAnyMore(bool isStrict, HttpStatusCode expected)
    {
        await using var node = new TestNode();
        using var service = new TestService();
        await using var agent = Start(node, service, isStrict);
        await agent.Agent.WhenReady.WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken);
        using var http = Client(agent);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/ready", TestContext.Current.CancellationToken)).StatusCode);

        await node.Tunnels.Reader.WaitToReadAsync(TestContext.Current.CancellationToken); // the node closes only the tunnels that it has listed
        await node.DisposeAsync();
        while (!(await http.GetStringAsync("/metrics", TestContext.Current.CancellationToken)).Contains("\npico_agent_tunnels 0\n", StringComparison.Ordinal))
            TestContext.Current.CancellationToken.ThrowIfCancellationRequested();

        Assert.Equal(expected, (await http.GetAsync("/ready", TestContext.Current.CancellationToken)).StatusCode);
    }

    [Fact]
    public async Task Drain_WithOnlyAnIdleTcpStream_IsAnsweredWhileTheStreamLives()
    {
        await using var node = new TestNode { Judge = static registration => registration.IsLeaving ? "Another agent serves it." : null };
        using var service = new TestService { Serve = TestService.EchoAsync };
        await using var agent = Start(node, service);
        using var soon = new CancellationTokenSource(Patience, PacedClock.Shared);
        var (tunnel, handler) = await node.NextTunnelAsync(soon.Token);
        var registration = await handler.Registered.Reader.ReadAsync(soon.Token);
        await using var stream = await tunnel.OpenAsync(new() { RegistrationId = registration.Id, Protocol = registration.Protocol }, soon.Token);
        using var http = Client(agent);

        Assert.Equal("drained\n", await http.GetStringAsync("/drain/" + Key, soon.Token));

        await stream.WriteAsync(new byte[1], soon.Token);
        Assert.Equal(1, (await stream.Input.ReadAsync(soon.Token)).Buffer.Length);
    }

    [Fact]
    public async Task NodeDrains_AgentHasNoGracePeriod_ItsStreamsLiveOn()
    {
        await using var node = new TestNode();
        using var service = new TestService { Serve = TestService.EchoAsync };
        await using var agent = new RunningAgent(new() { Endpoints = [service.Spec()], Servers = [node.Url], Connections = 1, GracePeriod = TimeSpan.Zero });
        using var soon = new CancellationTokenSource(Patience, PacedClock.Shared);
        var (tunnel, handler) = await node.NextTunnelAsync(soon.Token);
        var registration = await handler.Registered.Reader.ReadAsync(soon.Token);
        await using var stream = await tunnel.OpenAsync(new() { RegistrationId = registration.Id, Protocol = registration.Protocol }, soon.Token);

        tunnel.GoAway(TunnelError.Draining, "the node drains");
        await handler.GoneAway.Task.WaitAsync(soon.Token);

        await stream.WriteAsync(new byte[1], soon.Token);
        Assert.Equal(1, (await stream.Input.ReadAsync(soon.Token)).Buffer.Length);
    }

    [Fact(Timeout = 120_000)]
    public async Task Refusal_ByADrainingServer_IsAWarning_OnlyOnceItsTunnelHasClosed()
    {
        await using var node = new TestNode();
        using var service = new TestService();
        using var log = new RecordingLogger();
        await using var agent = new RunningAgent(new() { Endpoints = [service.Spec()], Servers = [node.Url], Connections = 1 }, log);
        var (tunnel, _) = await node.NextTunnelAsync(TestContext.Current.CancellationToken);
        await log.WaitForAsync("Registered", Patience);
        node.Answer = "503 Service Unavailable\r\nX-Pico-Error: not_ready";

        tunnel.GoAway(TunnelError.Draining, "Server node-1 is draining.");

        await log.WaitForAsync("Looking for another server", Patience);
        Assert.DoesNotContain(log.Messages, line => line.Level >= LogLevel.Warning);
        await tunnel.CloseAsync(TunnelError.Draining, "Server node-1 is draining.");
        await log.WaitForAsync("Tunnel connection failed; ", Patience);
    }

    private static RunningAgent Start(TestNode node, TestService service, bool isStrict = false, EndpointProtocol protocol = EndpointProtocol.Tcp) => new(new AgentOptions
    {
        Endpoints = [service.Spec("good") with { Protocol = protocol }],
        Servers = [node.Url],
        Connections = 1,
        BindAddress = "127.0.0.1:0",
        DrainKey = Key,
        StrictReadiness = isStrict,
    });

    private static HttpClient Client(RunningAgent agent) => new() { BaseAddress = new Uri($"http://{agent.Agent.LocalAddress}") };
}
