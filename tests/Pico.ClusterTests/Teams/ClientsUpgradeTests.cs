using System.Net;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Teams.TeamsGuide;

namespace Pico.ClusterTests.Teams;

/// <summary>An annotated pod's agent knows no rule, so only the servers of either release protect it.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
public sealed class ClientsUpgradeTests(PicoRelease pico)
{
    private const string Curl = @"curl -s -m 10 -o /dev/null -w '%{http_code}\n'";

    private static readonly string[] Small = ["server.replicas=2", "controller.replicas=1"];

    [Fact]
    public async Task Stranger_ThroughUpgradesARollbackAndADeletion_NeverReachesAnEndpointWithClients()
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        await using var owner = await TestNamespace.CreateAsync(pico);
        await using var others = await TestNamespace.CreateAsync(pico);
        var id = owner.Endpoint("web");
        var request = $"{Curl} -H 'x-pico-endpoint: {id}' http://pico-proxy.pico:8000/";
        var withClients = Manifests.Endpoint("web", id, "none") + $"\n  access: {{clients: [{others.Name}/default]}}";
        try
        {
            await pico.InstallReleasedAsync(Small);
            var stranger = await new TeamPod(kubectl, others.Name, "stranger").StartAsync();
            await owner.DeployAsync(Manifests.Service("web", $"pico.dev/endpoints: {id}/8080"), "web");
            await owner.UntilAllServeAsync(id, Patience);
            Assert.Equal("200", await stranger.TryAsync(request));

            // The schema of the last release refuses an access that has only unknown keys.
            await owner.ApplyAsync(withClients.Replace("{clients:", "{token: true, clients:", StringComparison.Ordinal));
            await UntilClosedToAllAsync();
            await using var attempts = stranger.Start($"while :; do {request}; sleep 0.1; done");

            await UpgradeAsync();
            var listed = await new TeamPod(kubectl, others.Name, "listed").StartAsync($"pico.dev/forward: 8080={id}");
            await UntilListedAsync(isServed: true);

            await kubectl.RunAsync("delete", "pep/web", "--namespace", owner.Name);
            await UntilListedAsync(isServed: false);
            await owner.UntilNoneServesAsync(id, Patience);
            await owner.ApplyAsync(withClients);
            await UntilListedAsync(isServed: true);

            await pico.RollBackAsync();
            await pico.UntilServersAsync(2);
            await UntilClosedToAllAsync();
            await UntilListedAsync(isServed: false);

            await UpgradeAsync();
            await UntilListedAsync(isServed: true);

            var statuses = attempts.Log.Split('\n', StringSplitOptions.TrimEntries);
            Assert.DoesNotContain("200", statuses);
            Assert.Superset(new HashSet<string> { "403", "502" }, statuses.ToHashSet());

            Task UntilListedAsync(bool isServed) => Eventually.TrueAsync(
                $"the listed pod is {(isServed ? "served" : "refused")}", Patience,
                async _ => await listed.TryAsync($"{Curl} http://localhost:8080/") == "200" == isServed);
        }
        finally
        {
            await pico.ClusterWithoutItAsync();
        }

        Task UntilClosedToAllAsync() => owner.UntilAllAnswerAsync(id, Patience, (status, _) => status == HttpStatusCode.Forbidden);

        async Task UpgradeAsync()
        {
            await pico.InstallAsync(Small);
            await pico.UntilServersAsync(2);
        }
    }
}
