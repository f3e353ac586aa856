using System.Net;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Model;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Fleet;
using Pico.Server.Admin.Status;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Admin.Fleet;

/// <summary>What two real servers say of a customer's service that stops and starts. Its real agent has two tunnels to each.</summary>
public sealed class ServiceStateTests : IAsyncLifetime
{
    private const string Web = "acme-web";

    private readonly HeldDate _date = new();
    private readonly RecordingLogger _agentLog = new();
    private readonly RecordingLogger _serverLog = new();
    private readonly SwitchedService _service = new();
    private readonly DisposableStack _agents = new();
    private FleetScene _scene = null!;

    public async ValueTask InitializeAsync() => _scene = await FleetScene.StartAsync(loggers: _serverLog, time: _date);

    public async ValueTask DisposeAsync()
    {
        await _agents.DisposeAsync();
        await _scene.DisposeAsync();
        _service.Dispose();
        _agentLog.Dispose();
        _serverLog.Dispose();
    }

    [Fact]
    public async Task Service_ThatListensAgain_IsHealthyWithoutAClient_AndEachChangeIsOneEvent()
    {
        await StartWorkingAsync();
        _service.Refuse();
        for (var i = 0; i < 6; i++)
            Assert.Equal(HttpStatusCode.BadGateway, await _scene.RequestAsync(i % 2, Web));
        await RegisteredAsync(isUnreachable: true);
        Assert.Equal(HttpStatusCode.BadGateway, await _scene.RequestAsync(0, Web));
        await _scene.CustomerAsync("acme", customer => customer.Endpoints[0].Cause == "service_unreachable");
        var (accepted, logged) = (_service.Accepted, CountRegistrationsLogged());

        _service.Listen();

        await _scene.CustomerAsync("acme", customer => customer.Endpoints[0].State == EndpointState.Healthy);
        Assert.Equal((accepted, logged), (_service.Accepted, CountRegistrationsLogged()));
        var events = await _scene.GetAsync($"/status/events?endpoint={Web}", StatusJson.Default.StatusPageServerEvent);
        Assert.Equal([EventKind.UpstreamRecovered, EventKind.UpstreamEjected, EventKind.EndpointAppeared], events.Items.Select(each => each.Kind));
        Assert.Equal(2, events.Items[1].Message.Split($"127.0.0.1:{_service.Port}").Length);
        Assert.Matches($$"""pico_upstream_recoveries_total\{[^}]*endpoint="{{Web}}"[^}]*\} [1-9]""", await _scene.TextAsync("/metrics"));
    }

    [Fact]
    public async Task Recovery_ThatOneServerHasSeen_OutlastsThatServer()
    {
        await StartWorkingAsync();
        _service.Refuse();
        Assert.Equal(HttpStatusCode.BadGateway, await _scene.RequestAsync(0, Web));
        _service.Listen();
        Assert.Equal(HttpStatusCode.OK, await _scene.RequestAsync(1, Web));
        await Eventually.TrueAsync(() => Registrations().All(upstream => upstream.ServiceFailedAt is null));

        await _scene.Cluster[1].KillAsync();

        await _scene.Cluster[0].StatusAsync(status => status.Nodes.Count(node => node.State == "ready") == 1);
        Assert.Null((await _scene.GetAsync($"/status/endpoints/{Web}?scope=cluster", StatusJson.Default.EndpointStatus)).ServiceError);
    }

    [Fact]
    public async Task Failure_ThatNoProbeCanSee_ShowsItsAge()
    {
        _service.Listen(); // without TLS
        await StartAgentAsync($"https://127.0.0.1:{_service.Port}");
        Assert.Equal(HttpStatusCode.BadGateway, await _scene.RequestAsync(0, Web));

        _date.Advance(TimeSpan.FromMinutes(8));

        await _scene.CustomerAsync("acme", customer => customer.Endpoints[0].Reason?.StartsWith("As of 8 min ago: ", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task HealthCheck_ThatFails_IsNamedWithItsAge()
    {
        _service.Listen();
        await StartAgentAsync($"127.0.0.1:{_service.Port}?health=tcp&health-interval=100ms");
        await _scene.CustomerAsync("acme", customer => customer.Endpoints[0].State == EndpointState.Healthy);

        _service.Refuse();
        await _scene.Cluster.KnowAsync(Web, 0);
        await _scene.CustomerAsync("acme", customer => customer.Reason?.Contains("health check of", StringComparison.Ordinal) == true);
        _date.Advance(TimeSpan.FromMinutes(3));

        var acme = await _scene.CustomerAsync("acme", customer => customer is { State: "offline", Cause: "not_registered" });
        Assert.Matches($"^For 3 min. .*health check of http://127.0.0.1:{_service.Port}: .*refused", acme.Reason);
        Assert.Equal(acme.Reason, acme.Endpoints[0].Reason);
        _service.Listen();
        await _scene.CustomerAsync("acme", customer => customer.Endpoints[0].State == EndpointState.Healthy);
    }

    [Fact]
    public async Task Server_ThatIsKilled_DegradesNoCustomer_AndTakesNoAddressAlong()
    {
        await StartWorkingAsync();
        var bolt = await _scene.ConnectAsync(1, "bolt", "web");
        await _scene.Cluster.KnowAsync("bolt-web", 1);
        await bolt.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await Eventually.TrueAsync(() => _scene.Cluster[0].Get<AgentHistory>().DepartureOfCustomer("bolt") is not null);

        await _scene.Cluster[1].KillAsync();

        await Eventually.TrueAsync(async () =>
        {
            var status = await _scene.GetAsync($"/status?scope=cluster&search={Web}", StatusJson.Default.ServerStatus);
            Assert.Equal(EndpointState.Healthy, status.Endpoints.Single().State);
            return status.Nodes.Any(node => node.State is "failed" or "left");
        });
        var offline = await _scene.CustomerAsync("bolt", customer => customer.State == "offline");
        Assert.Equal(("127.0.0.1", "pico-agent/1.2.3"), (offline.LastSeen?.Address, offline.LastSeen?.Software));
    }

    private async Task StartWorkingAsync()
    {
        _service.Listen();
        await StartAgentAsync($"127.0.0.1:{_service.Port}");
        await _scene.CustomerAsync("acme", customer => customer.Endpoints[0].State == EndpointState.Healthy); // which also opens the peer link
    }

    private async Task StartAgentAsync(string address)
    {
        var options = new AgentOptions
        {
            Token = _scene.Secrets.First(),
            Servers = [new($"ws://{_scene.Cluster[0].Server.UpstreamAddress}"), new($"ws://{_scene.Cluster[1].Server.UpstreamAddress}")],
            Connections = 4,
            Endpoints = [.. EndpointSpecParser.Parse([$"{Web}/{address}"], [])],
            GracePeriod = TimeSpan.Zero,
        };
        _agents.Add(new RunningAgent(options, _agentLog));
        await _scene.Cluster.KnowAsync(Web, 4);
    }

    private IEnumerable<LocalUpstream> Registrations() => Enumerable.Range(0, 2)
        .SelectMany(node => _scene.Cluster[node].Get<RouteTable>().Endpoints.Single().Upstreams.ToArray().OfType<LocalUpstream>());

    private Task RegisteredAsync(bool isUnreachable) =>
        Eventually.TrueAsync(() => Registrations().All(upstream => upstream.UnreachableAt.HasValue == isUnreachable));

    private int CountRegistrationsLogged() =>
        _agentLog.Messages.Concat(_serverLog.Messages).Count(line => line.Message.Contains($"egistered {Web}", StringComparison.Ordinal));
}
