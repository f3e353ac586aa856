using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Endpoint IDs keep their owners through an upgrade from the last release, and a rollback to it.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
public sealed class ClaimUpgradeTests(PicoRelease pico)
{
    private const string Closed = "\n  access: {networks: [192.0.2.0/24]}";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly string[] Small = ["server.replicas=1", "server.drainDelay=0s", "controller.replicas=1"];

    [Fact]
    public async Task Owners_OutlastUpgradesARollbackAndRestarts_AndAnOlderResourceTakesNoId()
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        await using var a = await TestNamespace.CreateAsync(pico);
        await using var b = await TestNamespace.CreateAsync(pico);
        try
        {
            await pico.InstallReleasedAsync(Small);
            await b.ApplyAsync(string.Join("\n---\n", ((string[])["old1", "old2", "old3"]).Select(name => Manifests.Endpoint(name, name, "b"))));
            // Each rollout also separates the creation timestamps, which count whole seconds.
            await b.DeployAsync(Manifests.Service("b", "pico.dev/inject: \"true\""), "b");
            await a.ApplyAsync(Manifests.Endpoint("open", "open", "a"));
            await a.ApplyAsync(Manifests.Endpoint("closed", "closed", "a") + Closed);
            await a.DeployAsync(Manifests.Service("a", "pico.dev/endpoints: free/8080"), "a");
            await b.ApplyAsync(Manifests.Endpoint("waiting", "waiting", "b"));
            await b.ApplyAsync(Manifests.Endpoint("waiting", "open", "b"));
            await UntilSettledAsync("waiting");

            await pico.InstallAsync(Small);
            await UntilSettledAsync("waiting");
            await pico.RollBackAsync();
            await UntilSettledAsync("waiting");
            await pico.InstallAsync(Small);
            await UntilSettledAsync("waiting");

            // Both namespaces may have these IDs from now on, so that only the resources' ranks decide.
            var record = new IdRegistry(kubectl);
            foreach (var id in (string[])["open", "closed", "free"])
                await record.GiveAsync(id, a.Name, b.Name);
            await kubectl.RunAsync("scale", "deployment/pico-controller", "--replicas=0", "--namespace", PicoRelease.Namespace);
            await pico.UntilNoControllersAsync();
            await UntilAnsweredByAsync("free", "a-");
            await b.ApplyAsync(Manifests.Endpoint("old1", "open", "b"));
            await b.ApplyAsync(Manifests.Endpoint("old2", "closed", "b"));
            await b.ApplyAsync(Manifests.Endpoint("old3", "free", "b"));
            // The claim of the free ID displaces A's annotation. The server has then seen the two earlier edits too.
            await a.UntilNoneServesAsync("free", Patience);
            await UntilOwnersAnswerAsync();

            await kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", PicoRelease.Namespace);
            await UntilOwnersAnswerAsync();
            await kubectl.RunAsync("scale", "deployment/pico-controller", "--replicas=1", "--namespace", PicoRelease.Namespace);
            await UntilSettledAsync("waiting", "old1", "old2");

            await kubectl.RunAsync("delete", "pep/open", "--namespace", a.Name);
            await UntilJudgedAsync(b, "old1", "old2");
            await UntilAnsweredByAsync("open", "b-");
        }
        finally
        {
            await pico.ClusterWithoutItAsync();
        }

        async Task UntilSettledAsync(params string[] conflictsOfB)
        {
            await kubectl.UntilRolledOutAsync(PicoRelease.Namespace, "pico-controller", Patience);
            await pico.UntilLedAsync();
            await UntilJudgedAsync(a);
            await UntilJudgedAsync(b, conflictsOfB);
            await UntilOwnersAnswerAsync();
        }

        async Task UntilOwnersAnswerAsync()
        {
            await pico.UntilServersAsync(1);
            await UntilAnsweredByAsync("open", "a-");
            await UntilClosedAsync("closed");
        }

        Task UntilAnsweredByAsync(string id, string pod) => a.UntilAllAnswerAsync(id, Patience, (_, body) => body.StartsWith(pod, StringComparison.Ordinal));

        Task UntilClosedAsync(string id) => a.UntilAllAnswerAsync(id, Patience, (status, _) => status == HttpStatusCode.Forbidden);
    }

    private static async Task UntilJudgedAsync(TestNamespace team, params string[] conflicts)
    {
        var wish = $"those that report a conflict are [{string.Join(", ", conflicts)}]";
        await team.Kubectl.UntilAsync(wish, team.Name, "picoendpoints", Patience, all => all.All(pep => IsJudged(pep) && HasRecord(pep)));

        bool IsJudged(JsonNode pep) =>
            conflicts.Contains($"{pep["metadata"]!["name"]}") ? Conditions.IsFalse(pep, "Accepted", "Conflict") : Conditions.IsTrue(pep, "Accepted");

        static bool HasRecord(JsonNode pep) => (string?)pep["status"]!["claim"]?["endpointId"] == (string?)pep["spec"]!["endpointId"];
    }
}
