using System.Net.WebSockets;
using Pico.Model;
using Pico.Server.Auth.Issuers;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Cli.Status;

/// <summary>One server is asked about workload clusters whose agents are at another.</summary>
public sealed class WorkloadClusterStatusTests : IDisposable
{
    private const string Metric = "pico_workload_cluster_state";

    private readonly TempFolder _folder = new();
    private readonly HeldDate _date = new();
    private readonly Dictionary<string, Accounts> _keys = ((string[])["east", "far-east", "unused"]).ToDictionary(name => name, name => new Accounts(name));

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Clusters_CountEachAgentOnce_OrderVersionsByNumber_AndLeadToTheirAgents()
    {
        await using var servers = await StartAsync();
        await using var first = await ConnectAsync(servers[0], "east", "pod-a", "0.15.10", "catalog");
        await using var second = await ConnectAsync(servers[1], "east", "pod-a", "0.15.10", "catalog");
        await using var older = await ConnectAsync(servers[1], "east", "pod-b", "0.15.9", "catalog", "east-web", "east-db");
        await using var other = await ConnectAsync(servers[1], "far-east", "pod-c", "0.15.10", "catalog");

        await servers[0].ShowsAsync(
            "clusters",
            @"\neast +connected +\w+ +2 +3 +pico/0\.15\.9,pico/0\.15\.10 .*\nfar-east +connected .*\nunused +offline .*\n.*--search cluster=east\n");
        await servers[0].ShowsAsync("clusters --search east-db", @"\ACLUSTER.*\neast .*\nFor a cluster's agents");
        await servers[0].ShowsAsync("clusters --search 0.15.9", @"\ACLUSTER.*\neast .*\nFor a cluster's agents");
        await servers[1].ShowsAsync("tunnels --search east-db", @"\AAGENT.*\npod-b .*\nThese are only");
        await servers[0].ShowsAsync("agents --search cluster=east", @"\AAGENT.*\npod-a .*\npod-b .*\n\z");
        await servers[0].ShowsAsync("all", @"\Anode:(?s:.*)clusters: +3, of which 0 offline, 0 invalid");
        Assert.Equal(["connected east 1", "connected far-east 1", "pending unused 1"], await servers[0].SeriesAsync(Metric));
    }

    [Fact]
    public async Task Cluster_OfAFailoverPair_IsOneProblem_30SecondsAfterItsLastAgentLeft()
    {
        await using var servers = await StartAsync();
        await using var staying = await ConnectAsync(servers[1], "far-east", "pod-a", "0.15.10", "catalog");
        await using var leaving = await ConnectAsync(servers[1], "east", "pod-b", "0.15.10", "catalog", "east-web", "east-db");
        await servers.KnowAsync("east-db", 1);
        await servers[0].ShowsAsync("clusters", @"\neast +connected +\S+ +1 "); // or a report from before its agent could pass for one after it

        await leaving.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await servers[0].ShowsAsync("clusters", @"\neast +connected +\S+ +0 ");
        _date.Advance(WorkloadClusterFacts.OfflineAfter);

        await servers[0].ShowsAsync("all", @"\APROBLEM.*\ncluster east +offline .*closed its connection\. If the cluster was rebuilt.*\n\n(?s:.*), 2 offline");
        await servers[0].ShowsAsync("clusters --state unhealthy", @"\ACLUSTER.*\neast +offline .*\n\z");
        Assert.Equal(["connected far-east 1", "offline east 1", "pending unused 1"], await servers[0].SeriesAsync(Metric));
    }

    [Fact]
    public async Task Refusal_IsAClustersCause_OnlyIfItsOwnKeySignedTheToken()
    {
        await using var servers = await StartAsync();
        var withOtherKey = new Accounts("far-east").Token(_date.GetUtcNow(), "shop");
        var withFastClock = _keys["east"].Token(_date.GetUtcNow().AddMinutes(10), "shop");

        await Assert.ThrowsAsync<WebSocketException>(() => TestAgent.ConnectAsync(servers[1], token: withOtherKey));
        await Assert.ThrowsAsync<WebSocketException>(() => TestAgent.ConnectAsync(servers[1], token: withFastClock));

        await servers[0].ShowsAsync("clusters", @"\neast +offline .*Refused the token of an agent: .*\nfar-east +offline .*No agent has connected");
    }

    [Fact]
    public async Task Cluster_WithoutItsKeyFile_IsInvalid()
    {
        await using var server = await TestServer.StartAsync(options => options.Upstream.Issuers = [Issuer("east", _folder.File("missing"))]);

        await server.ShowsAsync("all", @"\APROBLEM.*\ncluster east +invalid .*missing");
        Assert.Equal(["invalid east 1"], await server.SeriesAsync(Metric));
    }

    [Fact]
    public async Task Server_WithoutWorkloadClusters_SaysNothingOfThem()
    {
        await using var server = await TestServer.StartAsync();

        await server.ShowsAsync("all", @"\Anode:(?!(?s:.*)clusters)");
        Assert.Empty(await server.SeriesAsync(Metric));
    }

    private static IssuerOptions Issuer(string name, string keyFile) => new()
    {
        Name = name,
        Namespaces = new Dictionary<string, IReadOnlyList<string>> { ["shop"] = ["catalog", $"{name}-*"] },
        Tokens = { JwksFile = keyFile },
    };

    private Task<TestCluster> StartAsync()
    {
        IssuerOptions[] issuers = [.. _keys.Select(each => Issuer(each.Key, _folder.Write(each.Key, each.Value.Jwks)))];
        return TestCluster.StartAsync(2, options => options.Upstream.Issuers = issuers, time: _date);
    }

    private async Task<TestAgent> ConnectAsync(TestServer server, string cluster, string pod, string version, params string[] endpoints)
    {
        var hello = new TunnelHello { Id = pod, Name = pod, Software = $"pico/{version}" };
        var agent = await TestAgent.ConnectAsync(server, hello, token: _keys[cluster].Token(_date.GetUtcNow(), "shop"));
        foreach (var endpoint in endpoints)
            Assert.Null(await agent.RegisterAsync(endpoint));
        return agent;
    }
}
