using System.Net;
using System.Net.WebSockets;
using System.Text.RegularExpressions;
using Pico.Model;
using Pico.Server.Admin.Api;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Fleet;
using Pico.Server.Admin.Status;
using Pico.Server.Proxy.Ports;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Admin.Fleet;

/// <summary>Endpoints in the cluster's view, beside a server's own.</summary>
public sealed class ClusterEndpointTests
{
    [Fact]
    public async Task Endpoints_ThatAreLostOrExpected_ComeFirst_ButOnlyForWhoAsksForTheCluster()
    {
        await using var scene = await FleetScene.StartAsync(options => options.Proxy.Ports = [PortClients.Port("printer")]);
        await scene.LoseBoltAsync();

        var cluster = await scene.GetAsync("/status/endpoints?scope=cluster", StatusJson.Default.StatusPageEndpointStatus);
        var own = await scene.GetAsync("/status/endpoints", StatusJson.Default.StatusPageEndpointStatus);
        using var missing = await scene.Cluster[0].AdminAsync("/status/endpoints/bolt-db");

        Assert.Equal(["bolt-db", "bolt-web"], cluster.Items.Take(2).Select(endpoint => endpoint.Id).Order());
        Assert.Equal(["cora-db", "cora-web", "printer", "acme-db", "acme-web"], cluster.Items.Skip(2).Select(endpoint => endpoint.Id));
        Assert.All(cluster.Items.Take(5), endpoint => Assert.Equal(EndpointState.Offline, endpoint.State));
        Assert.Equal(("tcp", "cora", false), (cluster.Items[2].Protocol, cluster.Items[2].Customer, cluster.Items[2].Outage!.WasServed));
        Assert.Equal(["acme-db", "acme-web"], own.Items.Select(endpoint => endpoint.Id));
        Assert.Equal(HttpStatusCode.NotFound, missing.StatusCode);
    }

    [Fact]
    public async Task Endpoint_WithoutARecord_StaysInViewUntilItIsBack()
    {
        await using var scene = await FleetScene.StartAsync();
        const string path = "/status/endpoints/orders?scope=cluster";
        await using (await scene.Cluster[1].ServeHttpAsync("orders"))
            await scene.Cluster.KnowAsync("orders", 1);

        var lost = await scene.GetAsync(path, StatusJson.Default.EndpointStatus, endpoint => endpoint.Outage?.LastSeen is not null);
        await using var again = await scene.Cluster[1].ServeHttpAsync("orders");
        var back = await scene.GetAsync(path, StatusJson.Default.EndpointStatus, endpoint => endpoint.Outage is null);

        Assert.Equal((EndpointState.Offline, "http", "test"), (lost.State, lost.Protocol, lost.Outage!.LastSeen!.Agent));
        Assert.Equal(1, back.UpstreamCount);
    }

    [Fact]
    public async Task Departure_ThatAnotherServerHasCopied_StillGetsItsFinalReason()
    {
        await using var scene = await FleetScene.StartAsync();
        await using var agent = await scene.Cluster[0].ServeTcpAsync("db");
        await scene.Cluster.KnowAsync("db", 1);
        await agent.Tunnel.DeregisterAsync(1, PortClients.Stop);
        await Eventually.TrueAsync(() => scene.Cluster[1].Get<AgentHistory>().DepartureOfEndpoint("db") is not null);

        await agent.Tunnel.CloseAsync(TunnelError.None, "it stops");

        foreach (var server in new[] { scene.Cluster[0], scene.Cluster[1] })
            await server.ShowsAsync("endpoint db", $"reason: +{Outage.Closed}");
    }

    [Fact]
    public void Figures_OfSeveralServers_FailSinceTheFirstFailure_WhicheverServerIsAsked()
    {
        var early = new EndpointAtNode { Id = "db", Node = "a", State = EndpointState.Failing, FailingSince = DateTimeOffset.UnixEpoch };
        var late = early with { Node = "b", FailingSince = DateTimeOffset.UnixEpoch.AddMinutes(1) };

        Assert.Equal((early.FailingSince, early.FailingSince), (early.Merge([late]).FailingSince, late.Merge([early]).FailingSince));
    }

    [Fact]
    public async Task Endpoint_ThatFailsOnlyForAnotherNodesClients_IsFailingInTheCluster()
    {
        await using var scene = await FleetScene.StartAsync();
        await using var agent = await TestAgent.ConnectAsync(scene.Cluster[1], serve: async stream =>
        {
            await TestService.ReadHeadAsync(stream);
            await stream.WriteAsync("HTTP/1.1 500 Broken\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8.ToArray());
            stream.CompleteOutput();
        });
        await agent.RegisterAsync("orders", EndpointProtocol.Http);
        await scene.Cluster.KnowAsync("orders", 1);

        for (var i = 0; i < 3; i++)
            Assert.Equal(HttpStatusCode.InternalServerError, await scene.RequestAsync(1, "orders"));

        var orders = await scene.GetAsync("/status/endpoints/orders?scope=cluster", StatusJson.Default.EndpointStatus, e => e.State == EndpointState.Failing);
        Assert.Equal("the service returns 500", orders.Reason);
        Assert.Equal(["node-0", "node-1"], orders.Nodes!.Select(node => node.Node));
        Assert.Null((await scene.GetAsync("/status/endpoints/orders", StatusJson.Default.EndpointStatus)).Reason);
    }

    [Fact]
    public async Task Requests_ForAnOfflineEndpoint_CountUnderItsName_AndThoseForAnUnknownOneUnderNone()
    {
        var web = PortClients.Port("cora-web") with { Protocol = PortProtocol.Http };
        await using var scene = await FleetScene.StartAsync(options => options.Proxy.Ports = [web]);
        await scene.LoseBoltAsync();

        Assert.Equal(HttpStatusCode.BadGateway, await scene.RequestAsync(0, "BOLT-web"));
        Assert.Equal(HttpStatusCode.BadGateway, await scene.RequestAsync(0, "bolt-web", HttpVersion.Version20));
        Assert.Equal(HttpStatusCode.BadGateway, await scene.RequestAsync(0, "cora-web"));
        Assert.Equal(HttpStatusCode.BadGateway, await scene.RequestAsync(0, "nobody"));
        await using var forward = await TestAgent.ConnectAsync(scene.Cluster[0].Server.ProxyAddress, path: "/pico/v1/forward");
        var open = new StreamOpen { EndpointId = "bolt-db", Protocol = EndpointProtocol.Tcp };
        await Assert.ThrowsAsync<Pico.Tunnel.StreamException>(() => forward.Tunnel.OpenAsync(open, TestContext.Current.CancellationToken).AsTask());

        (string Metric, string Endpoint, int Count)[] expected =
            [("requests", "bolt-web", 2), ("requests", "cora-web", 1), ("requests", "", 1), ("tcp_connections", "bolt-db", 1)];
        await Eventually.TrueAsync(async () => await scene.TextAsync("/metrics") is var metrics && expected.All(
            each => Regex.IsMatch(
                metrics, $$"""pico_{{each.Metric}}_total\{[^}]*endpoint="{{each.Endpoint}}",error="no_available_upstreams"[^}]*\} {{each.Count}}\s""")));
        await Eventually.TrueAsync(async () =>
        {
            await scene.RequestAsync(1, "bolt-web");
            var status = await scene.GetAsync("/status?scope=cluster&search=bolt-web", StatusJson.Default.ServerStatus);
            return status.Totals.ErrorsPerSecond > 0 && status.Endpoints[0] is { State: EndpointState.Offline, ErrorsPerSecond: > 0 };
        });
    }

    [Fact]
    public void Events_ThatEveryNodeNotices_AreListedOnce_AndARepeatAgain()
    {
        ServerEvent[] events =
        [
            Of(EventKind.EndpointDisappeared, "a", 0), Of(EventKind.EndpointDisappeared, "b", 1),
            Of(EventKind.AgentLost, "a", 2), Of(EventKind.AgentLost, "b", 3),
            Of(EventKind.EndpointDisappeared, "b", 60), Of(EventKind.EndpointDisappeared, "a", 61),
        ];

        Assert.Equal([events[4], events[3], events[2], events[0]], EventList.WithoutEchoes(events));
    }

    [Fact]
    public void Events_OfANodeThatStarts_AndRefusalsAtEveryNode_AreListedOnce()
    {
        ServerEvent[] events =
        [
            Of(EventKind.NodeJoined, "a", 0), Of(EventKind.NodeJoined, "new", 60), Of(EventKind.NodeFailed, "a", 70), Of(EventKind.NodeJoined, "new", 80),
            Of(EventKind.AgentRefused, "a", 90), Of(EventKind.AgentRefused, "b", 100),
        ];

        Assert.Equal([events[5], events[3], events[2], events[0]], EventList.WithoutEchoes(events));
    }

    [Fact]
    public async Task Agent_OfASuspendedCustomer_ThatTriesAgainAndAgain_IsOneEvent()
    {
        await using var scene = await FleetScene.StartAsync();
        scene.Change("acme", record => record with { IsSuspended = true });

        for (var i = 0; i < 6; i++)
        {
            var refusal = await Assert.ThrowsAsync<WebSocketException>(() => scene.ConnectAsync(i % 2, "acme"));
            Assert.Contains("status code '401'", refusal.Message, StringComparison.Ordinal);
        }

        var events = await scene.GetAsync("/status/events?customer=acme", StatusJson.Default.StatusPageServerEvent);
        Assert.StartsWith("Refused the token of an agent: the customer acme is suspended", Assert.Single(events.Items).Message, StringComparison.Ordinal);
        var ofOneNode = await scene.GetAsync("/events", StatusJson.Default.EventPage);
        Assert.Single(ofOneNode.Items, each => each.Kind == EventKind.AgentRefused);
    }

    [Theory]
    [InlineData("pico-helm-test")]
    [InlineData("my-check")]
    public async Task Endpoint_OfACheck_IsNoProblemAfterwardsAtAnyNode(string endpoint)
    {
        await using var cluster = await TestCluster.StartAsync(2);

        var (exitCode, _, error) = await CommandLine.RunAsync(
            "check", "--endpoint", endpoint, "--server", $"ws://{cluster[0].Server.UpstreamAddress}", "--proxy", $"http://{cluster[1].Server.ProxyAddress}");

        Assert.True(exitCode == 0, error);
        // Each node has dealt with the check's end once it lists a loss that came after it.
        await using (var agent = await cluster[0].ServeTcpAsync("db"))
        {
            await cluster.KnowAsync(endpoint, 0);
            await cluster.KnowAsync("db", 1);
            await agent.Tunnel.DeregisterAsync(1, PortClients.Stop);
        }

        foreach (var node in new[] { cluster[0], cluster[1] })
        {
            string[] problems = [];
            await Eventually.TrueAsync(async () =>
            {
                using var answer = await node.AdminAsync("/status?scope=cluster");
                var status = await answer.Content.ReadFromJsonAsync(StatusJson.Default.ServerStatus, PortClients.Stop);
                problems = [.. status!.Cluster!.Problems.Where(problem => problem.Kind == "endpoint").Select(problem => problem.Name)];
                return problems.Contains("db");
            });
            Assert.Equal(["db"], problems);
        }
    }

    [Fact]
    public async Task Node_ThatIsReplacedWithoutADrain_HasFailed()
    {
        await using var scene = await FleetScene.StartAsync();
        await using var first = await scene.LaunchNodeAsync();
        await scene.Cluster[0].StatusAsync(status => status.Nodes.Count(node => node.State == "ready") == 3);

        // Nobody has missed the first one yet, as after a crash and a quick restart.
        await using var second = await scene.LaunchNodeAsync();

        await scene.GetAsync("/events", StatusJson.Default.EventPage, page => page.Items.Any(each =>
            each is { Kind: EventKind.NodeFailed, Subject: "newcomer" } && each.Message.EndsWith("restarted.", StringComparison.Ordinal)));
    }

    private static ServerEvent Of(EventKind kind, string node, int second) =>
        new($"{second}", DateTimeOffset.UnixEpoch.AddSeconds(second), kind, EventLevel.Warning, "web", "") { Node = node };
}
