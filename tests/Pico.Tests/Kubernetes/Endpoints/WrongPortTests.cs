using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Pico.Agent.Endpoints;
using Pico.Model;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Kubernetes;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Kubernetes.Endpoints;

/// <summary>Nothing listens on an endpoint's port. There are three real servers, a controller, and agents with tunnels to the last two servers.</summary>
public sealed class WrongPortTests : IAsyncLifetime
{
    private readonly HeldDate _date = new();
    private readonly FakeApiServer _api = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly List<RunningAgent> _agents = [];
    private readonly Socket _application;
    private readonly int _port;
    private TestCluster _cluster = null!;

    public WrongPortTests() => _application = Reserve(out _port);

    public async ValueTask InitializeAsync() => _cluster = await TestCluster.StartAsync(3, options => options.Proxy.RestartWait = TimeSpan.Zero, time: _date);

    public async ValueTask DisposeAsync()
    {
        foreach (var agent in _agents)
            await agent.DisposeAsync();
        await _cluster.DisposeAsync();
        _application.Dispose();
        _http.Dispose();
        _api.Dispose();
    }

    [Fact]
    [Slow(OnlyWaits = true)]
    public async Task Pods_AfterOneFailedRequest_StayFailing_UntilTheyListen()
    {
        var annotated = InjectedPods.Create("web", $"pico.dev/endpoints: web/{_port}", await StartAgentAsync("web"));
        var selected = InjectedPods.Create("orders", "pico.dev/inject: 'true'", await StartAgentAsync("orders"));
        _api.Put(InjectedPods.Path + "annotated", annotated.Ready(_date.GetUtcNow().AddSeconds(-55)));
        _api.Put(InjectedPods.Path + "selected", selected.Ready(_date.GetUtcNow()));
        _api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "orders", _port));
        await using var leader = new RunningLeader(_api, new(), _date);
        await leader.ReadyAsync("False", "ServiceUnreachable");
        await StatusAsync("orders +healthy(?s:.*)web +healthy"); // the applications may be starting

        await FailAsync("web", "orders");
        Assert.DoesNotContain("annotated", WarnedObjects());
        _date.Advance(TimeSpan.FromSeconds(90));

        Assert.Matches($@"localhost:{_port}\b.*listens on this port in the pod", await leader.EventAsync("annotated", "ServiceUnreachable"));
        await StatusAsync($"orders +failing .*:{_port}(?s:.*)web +failing .*:{_port}");

        _application.Listen();
        await StatusAsync("orders +healthy(?s:.*)web +healthy");
    }

    [Fact]
    [Slow(OnlyWaits = true)]
    public async Task Agent_ThatCannotProbe_StaysFailingWithTheAgeOfItsLastFailure_UntilAnotherAgentComes()
    {
        using var withoutTls = new SwitchedService();
        withoutTls.Listen();
        await StartAgentAsync(new EndpointSpec { Id = "web", Target = new ServiceTarget("localhost", withoutTls.Port), Tls = new() });
        await FailAsync("web");
        _date.Advance(TimeSpan.FromHours(3));
        await StatusAsync($"web +failing .*As of 3 h ago: .*:{withoutTls.Port}");

        await FailAsync("web");
        _date.Advance(TimeSpan.FromMinutes(5));
        await StatusAsync("web +failing .*As of 5 min ago");

        await StartAgentAsync("web", upstreams: 4);
        await StatusAsync("web +healthy");
    }

    [Fact]
    public async Task Request_ThatEndsAConfirmedOutage_SurvivesTheNewRegistration()
    {
        var agentPort = await StartAgentAsync("web");
        Assert.Equal(HttpStatusCode.BadGateway, await RequestAsync("web"));
        await _http.GetStringAsync(new Uri($"http://127.0.0.1:{agentPort}/check/1"), Stop);
        await RegisteredAsync(isUnreachable: true);

        _application.Listen();
        var request = RequestAsync("web");
        using var connection = await _application.AcceptAsync(Stop);
        await connection.ReceiveAsync(new byte[4096], Stop);
        await RegisteredAsync(isUnreachable: false);
        await connection.SendAsync("HTTP/1.1 204 No Content\r\n\r\n"u8.ToArray(), Stop);

        Assert.Equal(HttpStatusCode.NoContent, await request);
    }

    [Fact]
    public async Task Pod_ThatIsYoungUnreadyOrTerminating_GetsNoWarning()
    {
        var pod = InjectedPods.Create("web", $"pico.dev/endpoints: web/{_port}", await StartAgentAsync("web"));
        var longAgo = _date.GetUtcNow().AddHours(-1);
        _api.Put(InjectedPods.Path + "young", pod.Ready(_date.GetUtcNow().AddSeconds(-58)));
        pod.Ready(longAgo)["status"]!["conditions"]![0]!["status"] = "False";
        _api.Put(InjectedPods.Path + "unready", pod);
        var terminating = pod.Ready(longAgo).DeepClone().AsObject();
        terminating["metadata"]!["deletionTimestamp"] = "2026-01-01T00:00:00Z";
        _api.Put(InjectedPods.Path + "terminating", terminating);
        await using var leader = new RunningLeader(_api, new(), _date);

        // By the second of these warnings, the other pods have had as many checks.
        string[] settled = ["first", "second"];
        foreach (var name in settled)
        {
            _api.Put(InjectedPods.Path + name, pod);
            await leader.EventAsync(name, "ServiceUnreachable");
        }

        Assert.Equal(settled, WarnedObjects());
    }

    [Fact]
    public async Task Pod_ThatHasHadTimeToStart_IsFailingWithoutAClient_AndThatEvidenceStaysFresh()
    {
        var pod = InjectedPods.Create("web", $"pico.dev/endpoints: web/{_port}", await StartAgentAsync("web"));
        _api.Put(InjectedPods.Path + "web", pod.Ready(_date.GetUtcNow().AddSeconds(-60)));
        await using var leader = new RunningLeader(_api, new(), _date);
        await RegisteredAsync(isUnreachable: true);

        _date.Advance(TimeSpan.FromHours(1));

        await StatusAsync($"web +failing [^:]*The agent cannot connect.*:{_port}");
    }

    private string[] WarnedObjects() =>
        [.. _api.Objects("/events/").Where(e => (string?)e["type"] == "Warning").Select(e => (string)e["involvedObject"]!["name"]!).Distinct().Order()];

    // Returns the agent's own port.
    private Task<int> StartAgentAsync(string id, int upstreams = 2) =>
        StartAgentAsync(new EndpointSpec { Id = id, Target = new ServiceTarget("localhost", _port) }, upstreams);

    private async Task<int> StartAgentAsync(EndpointSpec endpoint, int upstreams = 2)
    {
        _agents.Add(new(new()
        {
            Servers = [new($"ws://{_cluster[1].Server.UpstreamAddress}"), new($"ws://{_cluster[2].Server.UpstreamAddress}")],
            Connections = 2,
            Endpoints = [endpoint],
            BindAddress = "127.0.0.1:0",
            GracePeriod = TimeSpan.Zero,
        }));
        await _cluster.KnowAsync(endpoint.Id, upstreams);
        return _agents[^1].Agent.LocalAddress!.Port;
    }

    private async Task<HttpStatusCode> RequestAsync(string id)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{_cluster[0].Server.ProxyAddress}/") { Headers = { { "x-pico-endpoint", id } } };
        using var response = await _http.SendAsync(request, Stop);
        return response.StatusCode;
    }

    // Fails one request for each, and waits until no server's traffic figures show that any longer.
    private async Task FailAsync(params string[] ids)
    {
        foreach (var id in ids)
            Assert.Equal(HttpStatusCode.BadGateway, await RequestAsync(id));
        await _cluster[0].StatusAsync(status => status.Endpoints.Any(endpoint => endpoint.ErrorsPerSecond > 0));
        for (var node = 0; node < 3; node++)
            await _cluster[node].StatusAsync(status => status.Endpoints.All(endpoint => endpoint.State == EndpointState.Healthy));
    }

    private Task RegisteredAsync(bool isUnreachable) => Eventually.TrueAsync(() => Enumerable.Range(1, 2)
        .SelectMany(node => _cluster[node].Get<RouteTable>().Endpoints.Single().Upstreams.ToArray().OfType<LocalUpstream>())
        .All(upstream => upstream.UnreachableAt.HasValue == isUnreachable));

    // It outlasts the 30 s between two checks of an annotated pod.
    private async Task StatusAsync(string pattern)
    {
        for (var node = 0; node < 3; node++)
        {
            string[] command = ["status", "endpoints", "--sort", "id", "--server", $"http://{_cluster[node].Server.AdminAddress}"];
            await Eventually.TrueAsync(pattern, PacedClock.RealPatience, async _ => Regex.IsMatch((await CommandLine.RunAsync(command)).Out, pattern));
        }
    }
}
