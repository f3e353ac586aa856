using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Load.ServerStarts;

namespace Pico.ClusterTests.Load;

/// <summary>A rollout does not replace servers with ones that a network policy cuts off. The same policies hold up no other start.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
public sealed class PausedRolloutTests(PicoRelease pico)
{
    private const string Home = PicoRelease.Namespace;
    private const int Servers = 2;
    private const int RequestsPerSecond = 10;

    // Between Kubernetes nodes, UDP passes all the same: each node takes the other server's packets for replies to those of its own.
    private const string WithoutGossipIngress = """
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: no-gossip}
        spec:
          podSelector: {matchLabels: {pico.dev/component: server}}
          ingress: [{ports: [{port: 8000}, {port: 8001}, {port: 8003}]}]
        """;

    private const string WithoutGossip = $$"""
        {{WithoutGossipIngress}}
          egress: [{ports: [{protocol: TCP}, {protocol: UDP, port: 53}]}]
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    // A server that gave up waiting would have become ready by then.
    private static readonly TimeSpan LongerThanTheJoinTimeout = TimeSpan.FromSeconds(15);
    private static readonly string[] Values = [$"server.replicas={Servers}", "controller.replicas=1"];

    [Fact]
    public async Task BlockedGossip_IsReportedAfterAFirstInstallation_AndPausesARolloutUntilItEnds()
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        await using var scene = await TestNamespace.CreateAsync(pico);
        try
        {
            await kubectl.TryAsync("create", "namespace", Home);
            await kubectl.ApplyAsync(Home, WithoutGossip);
            await pico.InstallAsync(Values);
            var start = TimeProvider.System.GetTimestamp();
            await AssertUnhinderedAsync(pico, "first installation without gossip");
            await using var client = await LoadClient.StartAsync(scene, Home);
            await UntilStatusAsync("it names the other server", status => status.Contains(NoMember, StringComparison.Ordinal));
            TestNamespace.Report("the status shows the problem", start);
            Assert.InRange(TimeProvider.System.GetElapsedTime(start), TimeSpan.Zero, TimeSpan.FromMinutes(2));

            await UnblockAsync();
            await pico.UntilJoinedAsync(Servers, Patience);
            await UntilStatusAsync("the problem is gone", status => !status.Contains(NoMember, StringComparison.Ordinal));
            await scene.DeployAsync(Manifests.Service("web", $"pico.dev/endpoints: {scene.Endpoint("web")}/8080"), "web");
            await using var load = await client.BeginAsync(scene.Endpoint("web"), RequestsPerSecond);

            await kubectl.ApplyAsync(Home, WithoutGossipIngress);
            await RollAsync(load, "(has not joined a ready server|cannot connect to it over TCP).*gossip port.*delete all old server pods", UnblockAsync);
        }
        finally
        {
            await UnblockAsync();
            await pico.ClusterWithoutItAsync();
        }

        Task UnblockAsync() => kubectl.RunAsync("delete", "networkpolicy/no-gossip", "--namespace", Home, "--ignore-not-found");
    }

    [Fact]
    public async Task UnreachableIssuer_PausesARolloutUntilItIsBack_ButNoOtherStart()
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        await using var scene = await TestNamespace.CreateAsync(pico);
        await using var issuer = new OidcIssuer(kubectl);
        try
        {
            await Task.WhenAll(issuer.StartAsync(), scene.DeployAsync(Manifests.Service("web", ""), "web"));
            await pico.InstallAsync([.. Values, .. OidcIssuer.Values]);
            await AssertUnhinderedAsync(pico, "first installation");
            await kubectl.RunAsync("expose", "deployment/web", "--port", "8080", "--namespace", scene.Name);
            await kubectl.RunAsync(
                "run", "agent", "--namespace", scene.Name, $"--image={Images.Agent}", "--",
                "agent", "--server", $"ws://pico-upstream.{Home}.svc:8001", "--token", issuer.MintToken(), "--endpoints", "discovered/web:8080");
            await using var client = await LoadClient.StartAsync(scene, Home);
            await using var load = await client.BeginAsync("discovered", RequestsPerSecond);

            await issuer.BlockAsync();
            await RollAsync(load, "ServiceAccount issuer.*delete all old server pods.*https://issuer", issuer.UnblockAsync);

            await issuer.BlockAsync();
            var others = await ReadyServersAsync();
            await ScaleAsync(Servers + 1);
            await AssertUnhinderedAsync(pico, "scaling up", except: others);

            await kubectl.RunAsync("delete", "pods", "--selector=pico.dev/component=server", "--grace-period=1", "--namespace", Home);
            await pico.UntilServersAsync(Servers + 1);
            await AssertUnhinderedAsync(pico, "restart of all servers");

            // No server has the keys now, so a new one is no worse.
            await ScaleAsync(1);
            await kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", Home);
            await pico.UntilServersAsync(1);
            await AssertUnhinderedAsync(pico, "rollout of one replica");
        }
        finally
        {
            await pico.ClusterWithoutItAsync();
        }

        async Task ScaleAsync(int replicas)
        {
            await kubectl.RunAsync("scale", "deployment/pico-server", $"--replicas={replicas}", "--namespace", Home);
            await pico.UntilServersAsync(replicas);
        }
    }

    // Starts a rollout, which must pause with this cause, and finish after the block ends.
    private async Task RollAsync(LoadRun load, string cause, Func<Task> unblock)
    {
        var old = await ReadyServersAsync();
        await pico.Kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", Home);
        var pods = await pico.Kubectl.UntilAsync("a new server runs", Home, PicoRelease.ServerPods, Patience, all =>
            all.Where(IsStaying).Count(pod => (bool?)pod["status"]?["containerStatuses"]?[0]?["started"] == true) > Servers);
        var name = Assert.Single(pods.Where(IsStaying).Select(NameOf).Except(old));
        await Eventually.TrueAsync($"{name} logs why it is not ready", Patience, async _ =>
            (await ReadLogAsync(pico, name)).Contains(Paused, StringComparison.Ordinal));
        await load.WaitAsync(LongerThanTheJoinTimeout);

        await using (var admin = await PodPort.ForwardAsync(pico.Kubectl, Home, $"pod/{name}", 8003))
        {
            using var ready = await admin.Http.GetAsync("/ready", TestContext.Current.CancellationToken);
            Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
            Assert.Matches($"{Paused}.*{cause}", await ready.Content.ReadAsStringAsync(TestContext.Current.CancellationToken));
        }

        Assert.Equal(old, await ReadyServersAsync());

        var start = TimeProvider.System.GetTimestamp();
        await unblock();
        await pico.UntilServersAsync(Servers);
        TestNamespace.Report("the rollout has finished", start);
        Assert.Empty(old.Intersect(await ReadyServersAsync()));
        await load.EndWithoutFailureAsync();
    }

    // The servers of an earlier test's release may still be draining.
    private static bool IsStaying(JsonNode pod) => pod["metadata"]!["deletionTimestamp"] is null;

    private async Task<string[]> ReadyServersAsync() =>
        [.. (await pico.Kubectl.ListAsync(Home, PicoRelease.ServerPods)).Where(PicoRelease.IsReady).Select(NameOf).Order(StringComparer.Ordinal)];

    private async Task UntilStatusAsync(string wish, Func<string, bool> condition)
    {
        await using var admin = await PodPort.ForwardAsync(pico.Kubectl, Home, "deployment/pico-server", 8003);
        await Eventually.TrueAsync($"the status: {wish}", Patience, async token => condition(await admin.Http.GetStringAsync("/status?scope=cluster", token)));
    }
}
