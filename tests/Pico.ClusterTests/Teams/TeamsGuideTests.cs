using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Teams.TeamsGuide;

namespace Pico.ClusterTests.Teams;

/// <summary>The guide for teams works as it is written. Nodes that cannot pull its public images need those of <c>tests/images stand-ins</c>.</summary>
[Collection(nameof(Alone))]
[RunsLast(3)]
public sealed class TeamsGuideTests(PicoRelease pico)
{
    private const string Forward = "pico.dev/forward: 5432=billing-db";

    [Fact]
    public async Task Database_WithTheDefaultValues_AdmitsTheListedTeamAlone_UntilItIsRemoved()
    {
        var kubectl = await InstallAsync();
        try
        {
            await using var guide = await OpenAsync(pico);
            await guide.ShareDatabaseAsync();
            Assert.Matches(@"Clients:\s+reports/nightly", await guide.FollowAsync("describe pep/db", "describe pep/db"));
            await guide.FollowAsync("get events", "get events");
            var listed = await new TeamPod(kubectl, Reports, "listed").StartAsync(Forward, "nightly");
            await listed.UntilQueriesAsync();

            await listed.HoldTransactionAsync(async () =>
            {
                await kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", PicoRelease.Namespace);
                await pico.UntilServersAsync(3);
            });

            await PatchAsync("{replicas: 3}");
            await kubectl.UntilAsync("a further agent serves", Billing, "pep/db", Patience, (JsonNode pep) => (string?)pep["status"]?["agents"] == "3/3");
            var withOwnForwarder = await AssertThirdTeamGetsNowhereAsync(kubectl);
            Assert.True(await listed.QueriesAsync());

            var lasted = await listed.TimeCloseAsync(() => guide.FollowAsync("patch pep/db", "patch pep/db"));
            Assert.InRange(lasted, TimeSpan.Zero, TimeSpan.FromSeconds(2));
            Assert.False(await listed.QueriesAsync());
            Assert.False(await withOwnForwarder.QueriesAsync());

            await PatchAsync("{access: null}");
            await withOwnForwarder.UntilQueriesAsync();
        }
        finally
        {
            await pico.ClusterWithoutItAsync();
        }

        Task PatchAsync(string spec) => kubectl.RunAsync("patch", "pep/db", "--namespace", Billing, "--type=merge", $"--patch=spec: {spec}");
    }

    [Fact]
    [Trait(UnderLoad.Trait, UnderLoad.Runs)]
    public async Task Transaction_OutlastsTheTokensOfTheAgentsAndOfItsPod()
    {
        var kubectl = await InstallAsync("controller.extraEnv[0].name=PICO_AGENT_TOKEN_LIFETIME", "controller.extraEnv[0].value=10m");
        try
        {
            await using var guide = await OpenAsync(pico);
            await guide.ShareDatabaseAsync();
            var listed = await new TeamPod(kubectl, Reports, "listed").StartAsync(Forward, "nightly");
            await listed.UntilQueriesAsync();

            // Kubernetes gives no token for less than ten minutes. After these and the servers' clock skew, only a renewed one opens anything.
            await listed.HoldTransactionAsync(() => Task.Delay(TimeSpan.FromSeconds(630), TimeProvider.System, TestContext.Current.CancellationToken));

            Assert.True(await listed.QueriesAsync());
        }
        finally
        {
            await pico.ClusterWithoutItAsync();
        }
    }

    [Theory]
    [InlineData("open")]
    [InlineData("prefix")]
    public async Task Deployment_UnchangedInThreeNamespaces_IsThreeEndpoints(string policy)
    {
        var kubectl = await InstallAsync($"auth.serviceAccounts.policy={policy}");
        try
        {
            await using var guide = await OpenAsync(pico);
            await using var client = await TestNamespace.CreateAsync(pico);

            await guide.FollowAsync("billing apply -f web.yaml", "billing rollout status");
            await guide.FollowAsync("pr-17 apply", "pr-17 rollout status");
            await guide.FollowAsync("pr-17 apply", "pr-17 rollout status", inNamespace: Third);

            foreach (var name in (string[])[Billing, Preview, Third])
                await client.UntilAllServeAsync($"{name}-web", Patience);
            await kubectl.RunAsync("delete", "deployment/web", "--namespace", Preview);
            await client.UntilNoneServesAsync($"{Preview}-web", Patience);
            await client.UntilAllServeAsync($"{Billing}-web", Patience);
            await client.UntilAllServeAsync($"{Third}-web", Patience);
        }
        finally
        {
            await pico.ClusterWithoutItAsync();
        }
    }

    // Returns its pod with a forwarder of its own.
    private static async Task<TeamPod> AssertThirdTeamGetsNowhereAsync(Kubectl kubectl)
    {
        var forwarder = $"{{name: forward, image: '{Images.Agent}', args: [forward, 5432=billing-db, --server, 'ws://pico-proxy.pico:8000']}}";
        var withOwnForwarder = await new TeamPod(kubectl, Third, "own").StartAsync(container: forwarder);
        var withSidecar = await new TeamPod(kubectl, Third, "sidecar").StartAsync(Forward);
        await kubectl.ApplyAsync(Third, Manifests.Endpoint("db", "billing-db", "none") + "\n  protocol: TCP\n  access: {clients: [third/default]}");
        await kubectl.UntilAsync("its resource loses", Third, "pep/db", Patience, (JsonNode pep) => Conditions.IsFalse(pep, "Accepted", "Conflict"));

        await UntilRefusedAsync(withSidecar, "sidecar", "pico-forward", "add 'clients: [third/default]' to the PicoEndpoint's spec.access");
        await UntilRefusedAsync(withOwnForwarder, "own", "forward", "No agent serves endpoint 'billing-db'");
        var token = await kubectl.CreateTokenAsync(Third, "pico-clients.pico.pico");
        var proxy = $"--proxytunnel --proxy http://billing-db:{token}@pico-proxy.pico:8000";
        Assert.Equal("407", await withSidecar.TryAsync($"curl -s -m 10 -o /dev/null -w '%{{http_connect}}' {proxy} http://db:5432/"));
        return withOwnForwarder;

        Task UntilRefusedAsync(TeamPod pod, string name, string container, string reason) =>
            Eventually.TrueAsync($"{name} is told: {reason}", Patience, async _ =>
            {
                Assert.False(await pod.QueriesAsync());
                return (await kubectl.RunAsync("logs", name, "--container", container, "--namespace", Third)).Contains(reason, StringComparison.Ordinal);
            });
    }

    private async Task<Kubectl> InstallAsync(params string[] values)
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        await pico.InstallAsync(values);
        await pico.UntilServersAsync(3);
        return kubectl;
    }
}
