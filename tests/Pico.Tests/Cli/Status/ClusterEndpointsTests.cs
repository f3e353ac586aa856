using System.Net.WebSockets;
using System.Text.Json.Nodes;
using Pico.Model;
using Pico.Server.Admin.Fleet;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Cli.Status;

/// <summary>What the status says of a workload cluster's endpoints when they are refused, and when the cluster is deleted.</summary>
public sealed class ClusterEndpointsTests : IAsyncLifetime
{
    private const string NoProblem = @"\Anode:(?!(?s:.*)[1-9] offline)";
    private const string OnlyCatalog = @"\APROBLEM.*\nendpoint catalog +offline .*\n\n";

    private readonly ClusterScene _scene = new();

    public async ValueTask InitializeAsync() => await _scene.AddServersAsync(2);

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Fact]
    public async Task DeletedClusters_LeaveNoProblem_ButASharedIdWithoutAnyIsOne_AlsoAfterARollingRestart()
    {
        _scene.Apply("edge", ids: "catalog");
        _scene.Apply("edge-2", ids: ["catalog", "orders"]);
        _scene.Apply("closed", spec => spec["suspended"] = true);
        await _scene.ConnectAsync("edge", "catalog", "edge-web");
        await _scene.ConnectAsync("edge-2", "catalog", "edge-2-web", "orders");
        var stopping = await _scene.ConnectAsync("edge-2", "edge-2-db");
        await stopping.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await _scene.Server.ShowsAsync("all", @"\APROBLEM.*\nendpoint edge-2-db +offline ");

        _scene.Clusters.Delete("edge-2");
        await _scene.Server.ShowsAsync("all", $@"(?={NoProblem})(?s:.*)\nendpoints: +2,");
        _scene.Clusters.Delete("edge");
        await _scene.Server.ShowsAsync("all", $@"{OnlyCatalog}(?s:.*)\nendpoints: +1,");
        await _scene.ReplaceServersAsync("catalog");

        await _scene.Server.ShowsAsync("all", $@"{OnlyCatalog}node: +node-2(?s:.*)\nendpoints: +1,");
        Assert.EndsWith(" 1", Assert.Single(await _scene.Server.SeriesAsync("pico_endpoints_offline")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task DeletedCluster_WithABroadRule_HidesNoOutageOfOthers()
    {
        _scene.Apply("edge", ids: "*");
        _scene.Apply("edge-2");
        await _scene.ConnectAsync("edge", "edge-web");
        await _scene.ConnectAsync("edge-2", "edge-2-db");
        var ofNeighbour = await _scene.ConnectAsync("edge-2", "edge-2-web");
        var withToken = await _scene.ConnectWithAsync(TokenMint.Create("HS256", PacedClock.Shared.GetUtcNow()));
        Assert.Null(await withToken.RegisterAsync("billing"));
        await _scene.Server.ShowsAsync("endpoints", @"\nbilling ");
        await ofNeighbour.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await withToken.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await _scene.Server.ShowsAsync("all", ", 2 offline");

        _scene.Clusters.Delete("edge");

        await _scene.Server.ShowsAsync("all", @"\APROBLEM.*\n(endpoint (billing|edge-2-web) +offline .*\n){2}\n(?s:.*)\nendpoints: +3,");
    }

    [Fact]
    public async Task Server_ThatStartsAfterADeletion_DoesNotInheritTheClustersOutages_FromOneThatMissedIt()
    {
        _scene.Apply("edge", ids: "catalog");
        var agent = await _scene.ConnectAsync("edge", "edge-web", "catalog");
        await agent.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await _scene.Server.ShowsAsync("all", ", 2 offline");

        _scene.Clusters = new();
        _scene.Apply("other", ids: "catalog");
        await _scene.AddServersAsync(1);

        await Eventually.TrueAsync(() => _scene.Newest.Get<AgentHistory>().DepartureOfEndpoint("catalog") is not null);
        Assert.Equal(["catalog"], _scene.Newest.Get<RouteTable>().Offline.All.Select(offline => offline.Id));
    }

    [Fact]
    public async Task Refusal_OfOnePod_ExplainsOnlyTheEndpointThatItAskedFor()
    {
        _scene.Apply("edge", ids: "catalog");
        var leaving = await _scene.ConnectAsync("edge", "edge-web", "catalog", "edge-db");
        await leaving.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await _scene.Server.ShowsAsync("all", ", 3 offline");
        var ofOtherNamespace = await _scene.ConnectWithAsync(_scene.KeyOf("edge").Sign(PacedClock.Shared.GetUtcNow(), MoveToOtherNamespace));
        var expired = _scene.KeyOf("edge").Sign(PacedClock.Shared.GetUtcNow().AddDays(-1));

        Assert.NotNull(await (await _scene.ConnectAsync("edge")).RegisterAsync("mistyped"));
        await Assert.ThrowsAsync<WebSocketException>(() => _scene.ConnectWithAsync(expired));
        Assert.NotNull(await ofOtherNamespace.RegisterAsync("edge-db"));

        await _scene.Server.ShowsAsync("endpoint edge-db", "\nreason: +The endpoint 'edge-db' was not registered");
        await _scene.Server.ShowsAsync("endpoint edge-web", $"\nreason: +{Outage.Closed}");
        await _scene.Server.ShowsAsync("endpoint catalog", $"\nreason: +{Outage.Closed}");
    }

    [Theory]
    [InlineData("catalog")]
    [InlineData("edge-catalog")]
    public async Task Cluster_WhoseEndpointsAreAllRefused_HasAWarning_UntilOneIsRegistered(string corrected)
    {
        _scene.Apply("edge");
        var agent = await _scene.ConnectAsync("edge");
        Assert.Null((await _scene.StatusAsync("edge", status => status.Agents == 1)).Warning);

        Assert.NotNull(await agent.RegisterAsync("catalog"));
        await _scene.Server.ShowsAsync("all", @"\APROBLEM.*\ncluster edge +warning .*serve no endpoint\. The endpoint 'catalog' was not registered");
        await _scene.Server.ShowsAsync("clusters", @"\nedge +connected .*Check the rule for namespace shop");

        var other = await _scene.ConnectAsync("edge", "edge-web");
        await _scene.StatusAsync("edge", status => status is { EndpointCount: 1, Warning: null });
        await other.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await _scene.StatusAsync("edge", status => status.Warning is not null);

        // A failed health check withdraws an endpoint, and must not bring the old refusal back.
        _scene.Apply("edge", ids: "catalog");
        Assert.Null(await agent.RegisterAsync(corrected));
        await _scene.StatusAsync("edge", status => status.EndpointCount == 1);
        await agent.Tunnel.DeregisterAsync(2, TestContext.Current.CancellationToken);
        Assert.Null((await _scene.StatusAsync("edge", status => status.EndpointCount == 0)).Warning);
    }

    [Fact]
    public async Task Refusal_BesideAServedEndpoint_DoesNotExplainItsWithdrawal_UnlessItRecurs()
    {
        _scene.Apply("edge");
        var agent = await _scene.ConnectAsync("edge", "edge-web");
        Assert.NotNull(await agent.RegisterAsync("mistyped"));

        await agent.Tunnel.DeregisterAsync(1, TestContext.Current.CancellationToken);

        Assert.Null((await _scene.StatusAsync("edge", status => status.EndpointCount == 0)).Warning);
        Assert.NotNull(await agent.RegisterAsync("mistyped"));
        await _scene.StatusAsync("edge", status => status.Warning is not null);
    }

    [Fact]
    public async Task InvalidClusters_WithDifferentFaults_AreNotOneRow()
    {
        foreach (var number in Enumerable.Range(1, 4))
            _scene.Apply($"keys-{number}", spec => spec["jwks"] = "{");
        _scene.Apply("typo", spec => spec["suspend"] = true);

        await _scene.Server.ShowsAsync("all", @"(?s)\A(?=.*\n4 clusters +invalid )(?=.*\ncluster typo +invalid )");
    }

    [Fact]
    public async Task Refusal_ThatIsNotRetried_Expires()
    {
        var time = new HeldTimers(typeof(RegistrationRefusal));
        await using var scene = new ClusterScene(time: time);
        await scene.AddServersAsync(1);
        scene.Apply("edge");
        var agent = await scene.ConnectAsync("edge");
        for (var retry = 0; retry < 4; retry++)
        {
            var armed = time.Clock.WhenNextTimerAsync(typeof(RegistrationRefusal));
            Assert.NotNull(await agent.RegisterAsync("mistyped"));
            await armed;
            time.Clock.Advance(TimeSpan.FromSeconds(45));
            Assert.NotNull((await scene.StatusAsync("edge", _ => true)).Warning);
        }

        time.Clock.Advance(TimeSpan.FromSeconds(45));

        await scene.StatusAsync("edge", status => status.Warning is null);
    }

    [Fact]
    public async Task Cluster_WhoseRulesAreNarrowedToNothingThatItServes_HasAWarning()
    {
        _scene.Apply("edge", ids: "catalog");
        await _scene.ConnectAsync("edge", "catalog");

        _scene.Apply("edge");

        await _scene.Server.ShowsAsync("clusters", @"\nedge +connected .*serve no endpoint\. The registration of 'catalog' was removed");
    }

    private static void MoveToOtherNamespace(JsonObject claims)
    {
        claims["sub"] = "system:serviceaccount:other:web";
        claims["kubernetes.io"]!["namespace"] = "other";
    }
}
