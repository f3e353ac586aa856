using System.Globalization;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Pico.Server.Admin.Customers;
using Pico.Server.Admin.Fleet.Problems;
using Pico.Server.Admin.Status;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Relays.Outcomes;

/// <summary>What the metrics and the status of three real nodes say of failed and cut TCP connections. The agent is at node 0.</summary>
public sealed partial class TcpOutcomesTests
{
    private const string Failures = "failures", Cuts = "cuts";

    private static readonly int[] AllNodes = [0, 1, LegScene.Spare];

    [Fact(Timeout = 180_000)]
    public async Task Account_ThatIsRemoved_IsNamed_AndItsCustomerStaysHealthy()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        Assert.Equal(8, Series().Count(await MetricsAsync(scene, 1))); // before any connection, so that the first failure is a rise
        var port = scene.Forward(scene.Account());
        await using var before = await LegScene.OpenAsync(port);

        scene.Change(record => record with { Clients = ["jobs/other"] });
        await Assert.ThrowsAsync<IOException>(() => before.ExpectAsync("x"));
        for (var i = 0; i < 4; i++)
            await AssertTurnedAwayAsync(port);
        await AssertTurnedAwayAtTheClientProxyAsync(scene, scene.Account());

        const string Reason =
            "ServiceAccount jobs/sync is not in 'clients' of the PicoEndpoint, PicoCustomer or PicoWorkloadCluster, so 5 connections to acme-db were refused.";
        await AssertCountsAsync(scene, Failures, "acme not_admitted 5");
        await AssertCountsAsync(scene, Cuts, "acme withdrawn 1");
        var customer = await CustomerAsync(scene, customer => customer.Warnings!.Any(warning => warning.Reason == Reason));
        Assert.Equal(("connected", "client_not_admitted"), (customer.State, Assert.Single(customer.Warnings!).Cause));
        Assert.Contains(("customer", "acme", "warning", Reason), (await ProblemsAsync(scene)).Select(p => (p.Kind, p.Name, p.State, p.Reason)));
        await CustomerAsync(scene, customer => customer is { ErrorsPerSecond: > 0, State: "connected" }, meanwhile: () => AssertTurnedAwayAsync(port));

        scene.Change(record => record with { Clients = ["jobs/*"] });
        await CustomerAsync(scene, customer => customer.Warnings is []);
    }

    [Fact(Timeout = 180_000)]
    public async Task Strangers_MadeUpIds_AndClientsThatReset_CountForNoEndpoint()
    {
        await using var scene = await StartWithPortsAsync();
        var (forwarded, own) = (scene.Forward(scene.Account()), (await scene.Nodes[1].PortAsync(LegScene.Endpoint)).Port);
        foreach (var port in new[] { forwarded, own, (await scene.Nodes[0].PortAsync(LegScene.Endpoint)).Port })
        {
            await using var client = await LegScene.OpenAsync(port);
            client.Socket.Close(timeout: 0);
        }

        await using var scanner = await ForwarderAsync(scene, scene.Account());
        for (var i = 0; i < 20; i++)
        {
            await AssertRefusedAsync(scanner, new() { EndpointId = $"made-up-{i}", Protocol = EndpointProtocol.Tcp });
            await AssertRefusedAsync(scanner, new CutNotice($"made-up-{i}", CutCause.AgentLost, 1).ToOpen());
        }

        await AssertRefusedAsync(scanner, new CutNotice(LegScene.Endpoint, CutCause.NodeStopped, 1).ToOpen());
        await using var unlisted = await ForwarderAsync(scene, scene.Account("stranger"));
        await AssertRefusedAsync(unlisted, new CutNotice(LegScene.Endpoint, CutCause.AgentLost, 1).ToOpen());
        await AssertTurnedAwayAtTheClientProxyAsync(scene, "no-token");
        await Eventually.TrueAsync(async () => await scene.ConnectionsAsync(0) is []);

        await AssertCountsAsync(scene, Failures, "");
        await AssertCountsAsync(scene, Cuts, "");
        Assert.DoesNotContain("made-up", await MetricsAsync(scene, 1), StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    public async Task Stranger_WhoseAddressIsRefused_HasACauseOfItsOwn_AndIsNoProblem()
    {
        await using var scene = await StartWithPortsAsync("?access=192.0.2.0/24");
        var port = (await scene.Nodes[0].PortAsync(LegScene.Endpoint)).Port;

        await AssertTurnedAwayAsync(port);

        await AssertCountsAsync(scene, Failures, "acme address 1");
        var customer = await CustomerAsync(scene, customer => customer.ErrorsPerSecond > 0, meanwhile: () => AssertTurnedAwayAsync(port));
        Assert.Equal(("connected", 0), (customer.State, customer.Warnings!.Count));
    }

    [Fact(Timeout = 180_000)]
    public async Task Connections_AboveTheEndpointsLimit_AreErrors_AsRequestsAre()
    {
        await using var scene = await StartWithPortsAsync("?max-streams=1");
        var port = (await scene.Nodes[0].PortAsync(LegScene.Endpoint)).Port;
        await using var first = await LegScene.OpenAsync(port);

        for (var i = 0; i < 3; i++)
            await AssertTurnedAwayAsync(port);

        await AssertCountsAsync(scene, Failures, "acme limit 3");
        var customer = await CustomerAsync(scene, customer => customer.ErrorsPerSecond > 0, meanwhile: () => AssertTurnedAwayAsync(port));
        Assert.Equal(("degraded", "acme-db is failing: overloaded"), (customer.State, customer.Reason));
    }

    [Fact(Timeout = 180_000)]
    public async Task Agent_ThatIsLost_CutsEachConnectionOnce_WhicheverWayItTakes()
    {
        await using var scene = await StartWithPortsAsync();
        var (local, relayed) = ((await scene.Nodes[0].PortAsync(LegScene.Endpoint)).Port, (await scene.Nodes[1].PortAsync(LegScene.Endpoint)).Port);
        var clients = await OpenAsync([.. Enumerable.Repeat(scene.Forward(scene.Account()), 12), local, relayed]);

        scene.ForAgents.Target = null;
        scene.ForAgents.Cut();
        scene.StartAgent(new($"ws://{scene.Nodes[LegScene.Spare].Server.UpstreamAddress}")); // else the sessions would wait for a minute
        await AssertCutAsync(clients);

        await AssertCountsAsync(scene, Cuts, "acme agent_lost 14");
        await CustomerAsync(scene, customer => customer.Warnings is [{ Reason: "14 connections to acme-db were dropped when an agent stopped or was lost." }]);
    }

    [Fact(Timeout = 180_000)]
    public async Task Agent_ThatStops_CutsItsConnections_ButAServicesResetIsNoCut()
    {
        await using var scene = await StartWithPortsAsync();
        int[] ways = [scene.Forward(scene.Account()), (await scene.Nodes[1].PortAsync(LegScene.Endpoint)).Port];
        var reset = await OpenAsync(ways);
        scene.ResetAtService(scene.Served);
        await AssertCutAsync(reset);
        var clients = await OpenAsync(ways);

        await scene.StopAgentAsync();
        await AssertCutAsync(clients);

        await AssertCountsAsync(scene, Cuts, "acme agent_lost 2");
    }

    [Theory(Timeout = 180_000)]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Node_ThatIsLost_CutsAConnectionOfAPort_AndNoSession(int lost)
    {
        await using var scene = await StartWithPortsAsync();
        await using var session = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        var clients = await OpenAsync([(await scene.Nodes[1].PortAsync(LegScene.Endpoint)).Port]);

        scene.ForAgents.Hold(); // the agent's tunnel outlives the link, as at a node that is killed
        scene.TakeOut(lost);
        await scene.Nodes[lost].KillAsync();
        scene.ForAgents.Release();
        await AssertCutAsync(clients);
        await session.EchoAsync();

        await AssertCountsAsync(scene, Cuts, "acme node_lost 1", [.. AllNodes.Except([lost])]);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(0, 0)]
    [InlineData(1, 0)]
    [InlineData(1, 1)]
    public async Task Node_ThatStops_HasAnotherCountWhatItCuts_AndAMoveIsNoCut(int clientsNode, int stopped)
    {
        await using var scene = await StartWithPortsAsync(grace: TimeSpan.FromSeconds(6));
        await using var session = await LegScene.OpenAsync(scene.Forward(scene.Account()));
        var clients = await OpenAsync([.. Enumerable.Repeat((await scene.Nodes[clientsNode].PortAsync(LegScene.Endpoint)).Port, 3)]);

        await scene.DrainAsync(stopped);
        await AssertCutAsync(clients);
        await session.EchoAsync();

        await AssertCountsAsync(scene, Cuts, "acme node_stopped 3", [.. AllNodes.Except([stopped])]);
    }

    [Fact(Timeout = 180_000)]
    public async Task Token_ThatIsRevoked_CountsEachConnectionOnce_AsWithdrawn()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        var port = scene.Forward(scene.Jwt(id: "old"));
        var clients = await OpenAsync([.. Enumerable.Repeat(port, 50)]);
        scene.WriteToken(port, scene.Jwt(id: "renewed"));
        await using var kept = await LegScene.OpenAsync(port);

        scene.Revoke("old");
        await AssertCutAsync(clients);
        await scene.Log.WaitForAsync("to acme-db through node-1", TimeSpan.FromMinutes(1));
        await kept.EchoAsync(); // the forwarder's notice of cuts would have gone before this

        await AssertCountsAsync(scene, Cuts, "acme withdrawn 50");
        Assert.DoesNotMatch("(another|a different) subject", scene.Log.ToString());
    }

    [Fact(Timeout = 180_000)]
    public async Task Token_OfAnotherSubject_IsWarnedOf_AndIsNamedWhenTheServerGoes()
    {
        await using var scene = await LegScene.StartAsync(clientsNode: 1);
        var port = scene.Forward(scene.Jwt("ann"));
        var clients = await OpenAsync([port]);
        scene.WriteToken(port, scene.Jwt("robert"));
        await using var kept = await LegScene.OpenAsync(port);
        await scene.Log.WaitForAsync("a different subject or issuer ('robert', previously 'ann'). The open connections (1)", TimeSpan.FromMinutes(1));

        await scene.LoseAsync(1);
        await AssertCutAsync(clients);

        await scene.Log.WaitForAsync("cannot continue: the forwarder's token has a different subject", TimeSpan.FromMinutes(1));
        await kept.EchoAsync();
        await AssertCountsAsync(scene, Cuts, "acme node_lost 1", [0, LegScene.Spare]);
    }

    private static Task<LegScene> StartWithPortsAsync(string settings = "", TimeSpan? grace = null) =>
        LegScene.StartAsync(clientsNode: 1, settings: settings, configure: options =>
            (options.Proxy.Ports, options.GracePeriod) = ([Port(LegScene.Endpoint) with { Open = true }], grace ?? options.GracePeriod));

    private static async Task<List<NetworkStream>> OpenAsync(int[] ports)
    {
        var clients = new List<NetworkStream>();
        foreach (var port in ports)
            clients.Add(await LegScene.OpenAsync(port));
        return clients;
    }

    private static async Task AssertCutAsync(List<NetworkStream> clients)
    {
        foreach (var client in clients)
        {
            await using (client)
                await Assert.ThrowsAnyAsync<IOException>(() => client.ExpectAsync("x"));
        }
    }

    private static Task<TestAgent> ForwarderAsync(LegScene scene, string token) =>
        TestAgent.ConnectAsync(scene.Nodes[1].Server.ProxyAddress, path: "/pico/v1/forward", token: token);

    private static Task<StreamException> AssertRefusedAsync(TestAgent forwarder, StreamOpen open) =>
        Assert.ThrowsAsync<StreamException>(() => forwarder.Tunnel.OpenAsync(open, Stop).AsTask());

    private static async Task AssertTurnedAwayAtTheClientProxyAsync(LegScene scene, string password)
    {
        var login = Convert.ToBase64String(Encoding.ASCII.GetBytes($"{LegScene.Endpoint}:{password}"));
        await using var client = await ConnectAsync(scene.Nodes[1].Server.ProxyAddress.Port);
        await client.WriteAsync(Encoding.ASCII.GetBytes($"CONNECT db:1 HTTP/1.1\r\nHost: db:1\r\nProxy-Authorization: Basic {login}\r\n\r\n"), Stop);
        await client.ExpectAsync("HTTP/1.1 40");
    }

    /// <summary>Waits until the series above 0, added up over <paramref name="nodes"/>, read <c>CUSTOMER CAUSE COUNT</c>.</summary>
    private static async Task AssertCountsAsync(LegScene scene, string metric, string expected, int[]? nodes = null)
    {
        var counts = "";
        await Record.ExceptionAsync(() => Eventually.TrueAsync(async () =>
        {
            var pages = await Task.WhenAll((nodes ?? AllNodes).Select(node => MetricsAsync(scene, node)));
            var sums =
                from series in pages.SelectMany(page => Series().Matches(page))
                where series.Groups["metric"].Value == metric && series.Groups["count"].Value != "0"
                let count = int.Parse(series.Groups["count"].Value, CultureInfo.InvariantCulture)
                group count by $"{series.Groups["customer"]} {series.Groups["cause"]}" into same
                select $"{same.Key} {same.Sum()}";
            return (counts = string.Join(", ", sums)) == expected;
        }));
        Assert.Equal(expected, counts);
    }

    private static async Task<string> MetricsAsync(LegScene scene, int node)
    {
        using var response = await scene.Nodes[node].AdminAsync("/metrics");
        return await response.Content.ReadAsStringAsync(Stop);
    }

    private static async Task<IReadOnlyList<ClusterProblem>> ProblemsAsync(LegScene scene)
    {
        using var response = await scene.Nodes[LegScene.Spare].AdminAsync("/status?scope=cluster");
        return (await response.Content.ReadFromJsonAsync(StatusJson.Default.ServerStatus, Stop))!.Cluster!.Problems;
    }

    // The spare node has seen nothing itself. Rates cover only the last seconds, so whoever waits for one goes on failing meanwhile.
    private static async Task<CustomerStatus> CustomerAsync(LegScene scene, Predicate<CustomerStatus> wanted, Func<Task>? meanwhile = null)
    {
        CustomerStatus customer = null!;
        await Eventually.TrueAsync(async () =>
        {
            await (meanwhile?.Invoke() ?? Task.CompletedTask);
            using var response = await scene.Nodes[LegScene.Spare].AdminAsync("/status/customers");
            return wanted(customer = (await response.Content.ReadFromJsonAsync(StatusJson.Default.StatusPageCustomerStatus, Stop))!.Items.Single());
        });
        return customer;
    }

    [GeneratedRegex("""pico_tcp_(?<metric>failures|cuts)_total\{[^}]*cause="(?<cause>\w+)",customer="(?<customer>\w*)",endpoint="acme-db"\} (?<count>\d+)""")]
    private static partial Regex Series();
}
