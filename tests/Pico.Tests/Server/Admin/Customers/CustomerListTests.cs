using System.Net;
using System.Text.RegularExpressions;
using Pico.Core.Customers;
using Pico.Model;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Status;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Admin.Customers;

/// <summary>What the first node says of customers whose agents are at the second.</summary>
public sealed class CustomerListTests
{
    [Fact]
    public async Task Customer_WhoseAgentHasGone_ComesFirstWithTimeAgentAndReason()
    {
        await using var scene = await FleetScene.StartAsync();

        await scene.LoseBoltAsync();

        var all = (await scene.GetAsync("/status/customers", StatusJson.Default.StatusPageCustomerStatus)).Items;
        Assert.Equal([("bolt", "offline"), ("cora", "offline"), ("acme", "connected")], all.Select(customer => (customer.Name, customer.State)));
        Assert.Equal(["The agent closed its connection.", Outage.NeverSeen, null], all.Select(customer => customer.Reason));
        Assert.Equal([true, false, true], all.Select(customer => customer.Since is not null));
        Assert.Equal(("bolt-host", "pico-agent/1.2.3", "127.0.0.1"), (all[0].LastSeen!.Agent, all[0].LastSeen!.Software, all[0].LastSeen!.Address));
        var first = await scene.GetAsync("/status/customers?state=unhealthy&limit=1", StatusJson.Default.StatusPageCustomerStatus);
        var rest = await scene.GetAsync($"/status/customers?state=unhealthy&continue={first.Continue}", StatusJson.Default.StatusPageCustomerStatus);
        Assert.Equal(["bolt", "cora"], first.Items.Concat(rest.Items).Select(customer => customer.Name));
        var cluster = (await scene.GetAsync("/status?scope=cluster", StatusJson.Default.ServerStatus)).Cluster!;
        Assert.Equal((3, 2, 4), (cluster.Customers, cluster.CustomersOffline, cluster.EndpointsOffline));
        Assert.Equal(["bolt", "cora"], cluster.Problems.Where(problem => problem.Kind != "node").Select(problem => problem.Name));
    }

    [Fact]
    public async Task Customer_WhoseAgentMistypesAnId_IsOfflineWithTheRefusal_AndThenDegraded()
    {
        await using var scene = await FleetScene.StartAsync();
        var agent = await scene.ConnectAsync(1, "acme");

        Assert.NotNull(await agent.RegisterAsync("acme-bd"));
        var refused = await scene.CustomerAsync("acme", customer => customer.LastRefusal is not null);
        Assert.Null(await agent.RegisterAsync("acme-web", EndpointProtocol.Http));
        var partial = await scene.CustomerAsync("acme", customer => customer.State == "degraded" && customer.Endpoints[1].Reason == refused.Reason);

        Assert.Equal("offline", refused.State);
        Assert.Contains("'acme-bd' was not registered", refused.Reason, StringComparison.Ordinal);
        Assert.Equal([EndpointState.Healthy, EndpointState.Offline], partial.Endpoints.Select(endpoint => endpoint.State));
        Assert.StartsWith("acme-db is offline", partial.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Refusal_OfAnotherCustomersAgent_ExplainsNoOutageOfThisOne()
    {
        await using var scene = await FleetScene.StartAsync();
        var acme = await scene.ConnectAsync(0, "acme");

        Assert.NotNull(await acme.RegisterAsync("cora-db"));

        await scene.GetAsync("/status/endpoints/acme-db?scope=cluster", StatusJson.Default.EndpointStatus, own => own.Outage?.LastRefusal is not null);
        Assert.Equal(Outage.NeverSeen, (await scene.GetAsync("/status/endpoints/cora-db?scope=cluster", StatusJson.Default.EndpointStatus)).Reason);
    }

    [Fact]
    public async Task Node_ThatStartsAfterALoss_TakesOverSinceWhenAndWhy()
    {
        await using var scene = await FleetScene.StartAsync();
        await scene.LoseBoltAsync();
        var before = await scene.CustomerAsync("bolt", _ => true);

        await using var newcomer = await scene.LaunchNodeAsync();

        var report = await scene.GetAsync(
            "/status/report?node=newcomer", StatusJson.Default.NodeReport, own => own.Outages.Count(outage => outage.LastSeen is not null) == 2);
        Assert.Equal(before.LastSeen, Assert.Single(report.Customers).LastSeen);
        Assert.All(report.Outages, outage => Assert.True(outage.WasServed));
    }

    [Fact]
    public async Task Node_ThatStartsAfterADeletion_TakesNoOutageFromOneThatStillHasTheRecord()
    {
        await using var scene = await FleetScene.StartAsync();
        await scene.LoseBoltAsync();
        // Only the first node knows cora's agent, so its departure shows that the newcomer has read that node's report.
        await (await scene.ConnectAsync(0, "cora")).Tunnel.CloseAsync(TunnelError.None, "it stops");
        await scene.CustomerAsync("cora", customer => customer.LastSeen is not null);
        scene.Change("bolt", _ => null, lateNode: 0);

        await using var newcomer = await scene.LaunchNodeAsync();

        await scene.GetAsync("/status/report?node=newcomer", StatusJson.Default.NodeReport, own => own.Customers is [{ Name: "cora" }]);
        Assert.Empty((await scene.GetAsync("/status/report?node=newcomer", StatusJson.Default.NodeReport)).Outages);
    }

    [Fact]
    public async Task Customer_ThatIsSuspendedOrDeleted_IsMissedByNobody()
    {
        await using var scene = await FleetScene.StartAsync();
        await scene.ConnectAsync(1, "acme", "web", "db");
        await scene.ConnectAsync(1, "bolt", "web", "db");
        await scene.CustomerAsync("bolt", customer => customer.State == "connected");

        scene.Change("acme", record => record with { IsSuspended = true });
        scene.Change("bolt", _ => null);

        var status = await scene.GetAsync("/status?scope=cluster", StatusJson.Default.ServerStatus, s => s.Endpoints.Count == 2);
        Assert.Equal(["cora-db", "cora-web"], status.Endpoints.Select(endpoint => endpoint.Id));
        Assert.Equal((2, 1), (status.Cluster!.Customers, status.Cluster.CustomersOffline));
        await scene.CustomerAsync("acme", customer => customer is { State: "suspended", Agents: [] });
    }

    [Fact]
    public async Task Agents_WithTunnelsAtBothNodes_AreListedOnce()
    {
        await using var scene = await FleetScene.StartAsync();
        await scene.ConnectAsync(0, "acme", "web");
        await scene.ConnectAsync(1, "acme", "web");
        await scene.ConnectAsync(1, "bolt", "db");

        var all = await scene.GetAsync("/status/agents", StatusJson.Default.StatusPageAgentStatus, page => page.Items is [_, { EndpointCount: 1 }]);
        var ofEndpoint = await scene.GetAsync("/status/agents?endpoint=bolt-db", StatusJson.Default.StatusPageAgentStatus, page => page.Unanswered is []);
        var first = await scene.GetAsync("/status/agents?limit=1", StatusJson.Default.StatusPageAgentStatus);
        var rest = await scene.GetAsync($"/status/agents?continue={first.Continue}", StatusJson.Default.StatusPageAgentStatus);

        Assert.Equal(["acme node-0,node-1", "bolt node-1"],
            all.Items.Select(agent => $"{agent.Customer} {string.Join(',', agent.Tunnels.Select(t => t.Node))}"));
        Assert.Equal("bolt-host", Assert.Single(ofEndpoint.Items).Name);
        Assert.Equal("bolt-host", Assert.Single(rest.Items).Name);
    }

    [Fact]
    public async Task Events_OfACustomer_ComeFromAllNodes_TheNewestFirst()
    {
        await using var scene = await FleetScene.StartAsync();
        await scene.LoseBoltAsync();

        var events = await scene.GetAsync(
            "/status/events?customer=bolt", StatusJson.Default.StatusPageServerEvent, page => page.Items.Any(each => each.Kind == EventKind.AgentLeft));

        Assert.Equal(events.Items.OrderByDescending(each => each.At).Select(each => each.At), events.Items.Select(each => each.At));
        Assert.Equal("node-1", Assert.Single(events.Items, each => each.Kind == EventKind.AgentConnected).Node);
        Assert.Contains(events.Items, each => each is { Kind: EventKind.EndpointDisappeared, Subject: "bolt-db" });
        Assert.All(events.Items, each => Assert.StartsWith("bolt-", each.Subject, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Metrics_NameWhoIsOffline_UntilTheyAreBack()
    {
        await using var scene = await FleetScene.StartAsync();
        await scene.LoseBoltAsync();

        var metrics = await scene.TextAsync("/metrics");
        await scene.ConnectAsync(1, "bolt", "web");

        Assert.Matches("""pico_customers\{[^}]*state="offline"\} 2\s""", metrics);
        Assert.Matches("""pico_customers\{[^}]*state="connected"\} 1\s""", metrics);
        Assert.Matches("""pico_customer_offline\{[^}]*customer="bolt"\} 1\s""", metrics);
        Assert.DoesNotMatch("""pico_customer_offline\{[^}]*customer="acme"\}""", metrics);
        await Eventually.TrueAsync(async () => !Regex.IsMatch(await scene.TextAsync("/metrics"), """pico_customer_offline\{[^}]*customer="bolt"\}"""));
    }

    [Fact]
    public async Task Documents_AfterAdmissionsAndRefusals_HoldNoSecretAndNoWholeHash()
    {
        await using var scene = await FleetScene.StartAsync();
        await scene.LoseBoltAsync();
        scene.Change("cora", record => record with { Credentials = [] });
        await Assert.ThrowsAsync<System.Net.WebSockets.WebSocketException>(() => scene.ConnectAsync(0, "cora"));
        Assert.Equal(HttpStatusCode.OK, await scene.RequestAsync(0, "acme-web"));
        await scene.CustomerAsync("cora", customer => customer.LastRefusal is not null);

        string[] paths =
            ["/status?scope=cluster", "/status/customers", "/status/agents", "/status/events", "/status/report", "/status/tunnels", "/events", "/metrics"];
        var all = string.Concat(await Task.WhenAll(paths.SelectMany(path => new[] { scene.TextAsync(path, 0), scene.TextAsync(path, 1) })));

        Assert.Contains(CustomerSecret.Fingerprint(CustomerSecret.Hash(scene.Secrets.First())), all, StringComparison.Ordinal);
        foreach (var secret in scene.Secrets)
        {
            Assert.DoesNotContain(secret[^16..], all, StringComparison.Ordinal);
            Assert.DoesNotContain(CustomerSecret.Hash(secret), all, StringComparison.Ordinal);
        }
    }
}
