using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>The example admission policy, applied unchanged. It covers the whole cluster, so no other test runs meanwhile.</summary>
[Collection(nameof(Alone))]
public sealed class EndpointIdPolicyTests(PicoRelease pico)
{
    private const string Cluster = "$(CLUSTER_NAME)-";

    private static readonly string Policy = Path.Combine(Repository.Root, "manifests", "examples", "endpoint-id-policy.yaml");
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Policy_RefusesAnotherTeamsId_AndAdmitsOwnGrantedAndUnchangedOnes()
    {
        await using var team = await pico.CreateNamespaceAsync();
        await team.ApplyAsync(Manifests.Endpoint("existing", team.Endpoint("legacy"), "web"));
        await team.Kubectl.RunAsync("apply", "--filename", Policy);
        try
        {
            await UntilAsync("a-web", isAdmitted: false);
            await AssertRefusedAsync("new", "a-web");
            await AssertRefusedAsync("existing", "a-web");
            await AssertRefusedAsync("new", $"{team.Name}x-web");
            await AssertRefusedAsync("new", "a-web", Cluster);
            (await ClaimAsync("new", $"{Cluster}{team.Name}-web")).Succeeded();
            (await ClaimAsync("new", team.Name)).Succeeded();
            (await ClaimAsync("existing", $"{team.Name}-web")).Succeeded();
            await team.ApplyAsync(Manifests.Endpoint("existing", team.Endpoint("legacy"), "web", port: 8081));
            (await team.Kubectl.TryApplyAsync(PicoRelease.Namespace, Manifests.RemoteEndpoint("a-web", "TCP", 5432), "--dry-run=server")).Succeeded();

            await team.Kubectl.RunAsync("annotate", "namespace", team.Name, "policy.pico.dev/endpoint-ids=orders, a-web-2");
            await UntilAsync("orders", isAdmitted: true);
            (await ClaimAsync("existing", "a-web-2")).Succeeded();
            (await ClaimAsync("new", $"{Cluster}orders")).Succeeded();
            await AssertRefusedAsync("new", "a-web");
        }
        finally
        {
            await team.Kubectl.RunAsync("delete", "--filename", Policy);
            await UntilAsync("a-web", isAdmitted: true);
        }

        Task<CommandResult> ClaimAsync(string name, string id) =>
            team.Kubectl.TryApplyAsync(team.Name, Manifests.Endpoint(name, id, "web"), "--dry-run=server");

        // The API server reads policies and namespaces from caches.
        Task UntilAsync(string id, bool isAdmitted) => Eventually.TrueAsync(
            $"{id} is {(isAdmitted ? "admitted" : "refused")}", Patience, async _ => (await ClaimAsync("new", id)).ExitCode == (isAdmitted ? 0 : 1));

        async Task AssertRefusedAsync(string name, string id, string prefix = "")
        {
            var result = await ClaimAsync(name, prefix + id);
            Assert.NotEqual(0, result.ExitCode);
            Assert.Contains(
                $"may not use the endpoint ID \"{prefix}{id}\": choose an ID that starts with \"{prefix}{team.Name}-\"",
                result.Error, StringComparison.Ordinal);
        }
    }
}
