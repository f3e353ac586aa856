using System.Net;
using Pico.Agent;
using Pico.Agent.Local;
using Pico.Agent.Tunnels;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using TestService = Pico.Tests.Fixtures.Agent.TestService;

namespace Pico.Tests.Agent;

/// <summary>A Deployment stops the old agent of a <c>serviceRef</c> only when the new one passes its readiness probe.</summary>
public sealed class RolloutTests : IDisposable
{
    private readonly TestClock _clock = new();
    private readonly TestService _service = new();

    public void Dispose() => _service.Dispose();

    [Theory]
    [InlineData(EndpointProtocol.H2C, false)]
    [InlineData(EndpointProtocol.Tcp, true)]
    public async Task Agent_WithANewProtocol_IsReady_AndRegistersWhenTheOldOneHasLeft(EndpointProtocol protocol, bool isStrict)
    {
        await using var server = await TestServer.StartAsync();
        await using var old = await TestAgent.ConnectAsync(server);
        Assert.Null(await old.RegisterAsync("web", EndpointProtocol.Http));
        await using var agent = Start(new($"ws://{server.Server.UpstreamAddress}"), protocol, isStrict);

        Assert.Equal(HttpStatusCode.OK, await ProbeAsync(agent));
        await old.Tunnel.DeregisterAsync(1, TestContext.Current.CancellationToken);

        await _clock.RunUntilAsync(Eventually.TrueAsync(() => agent.Agent.Tunnels.Sessions is [{ Registrar.Accepted: ["web"] }]), speed: 5);
        await _clock.RunUntilAsync(agent.StopAsync());
    }

    [Theory]
    [InlineData("protocol_conflict: any text", true)]
    [InlineData("protocol_mismatch: the PicoCustomer lists web as HTTP, but the agent offers TCP; use the same protocol in both", false)]
    [InlineData("endpoint_not_permitted: endpoint web belongs to namespace shop", false)]
    [InlineData("The tunnel has reached its limit of 1 endpoints.", false)]
    [InlineData("This server does not support protocol 3.", false)]
    public async Task Refusal_LetsTheRolloutContinue_OnlyIfItIsAProtocolConflict(string refusal, bool isReady)
    {
        await using var node = new TestNode { Judge = _ => refusal };
        await using var agent = Start(node.Url);

        Assert.Equal(isReady ? HttpStatusCode.OK : HttpStatusCode.ServiceUnavailable, await ProbeAsync(agent));
    }

    [Fact]
    public async Task Agent_ThatDoesNotTrustTheServer_StaysUnready()
    {
        using var folder = new TempFolder();
        using var certificate = TestCertificate.Create("localhost");
        await using var server = await TestServer.StartAsync(options =>
            (options.Upstream.Tls.CertificateFile, options.Upstream.Tls.KeyFile) = certificate.WriteTo(folder));
        await using var agent = Start(new($"wss://{server.Server.UpstreamAddress}"));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });

        await Eventually.TrueAsync(() => agent.Agent.Tunnels.Outage is not null);
        await _clock.ElapseAsync(typeof(Readiness));

        using var response = await http.GetAsync($"http://{agent.Agent.LocalAddress}/ready?for=rollout", TestContext.Current.CancellationToken);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
    }

    [Fact]
    public async Task ProtocolConflict_IsRetriedWithinThreeSeconds_AndBacksOffIfItLasts()
    {
        await using var node = new TestNode { Judge = _ => "protocol_conflict: any text" };
        await using var agent = Start(node.Url);

        for (var i = 0; i < 30; i++)
            Assert.InRange((await _clock.ElapseAsync(typeof(Registrar))).TotalSeconds, 1, 3.01);

        Assert.InRange((await _clock.WhenTimerAsync(typeof(Registrar))).TotalSeconds, 4, 6.01);
    }

    private async Task<HttpStatusCode> ProbeAsync(RunningAgent agent)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await _clock.WhenTimerAsync(typeof(Registrar));
        var probing = http.GetAsync($"http://{agent.Agent.LocalAddress}/ready?for=rollout", TestContext.Current.CancellationToken);
        await _clock.ElapseAsync(typeof(AgentPages));
        using var response = await probing;
        return response.StatusCode;
    }

    private RunningAgent Start(Uri server, EndpointProtocol protocol = EndpointProtocol.Tcp, bool isStrict = false)
    {
        var options = new AgentOptions
        {
            Servers = [server],
            Connections = 1,
            Endpoints = [_service.Spec("web") with { Protocol = protocol }],
            BindAddress = "127.0.0.1:0",
            StrictReadiness = isStrict,
            GracePeriod = TimeSpan.Zero,
        };
        return new(options, time: _clock);
    }
}
