using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Upgrades with Helm 4, whose server-side apply refuses to change a field that somebody else has written.</summary>
[Collection(nameof(Longest))]
public sealed class HelmUpgradeTests(PicoRelease pico)
{
    private const string Force = "--force-conflicts";

    [Fact]
    public async Task Autoscaler_KeepsItsServers_ThroughUpgradesAndRollbacks()
    {
        string[] alone = ["controller.enabled=false", "auth.serviceAccounts.enabled=false"];
        string[] scaled = [.. alone, "server.autoscaling.enabled=true", "server.autoscaling.minReplicas=2"];
        await using var scene = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);

        (await release.UpgradeAsync(scaled, "--wait")).Succeeded(); // revision 1
        Assert.Equal(2, (int?)(await scene.Kubectl.FindAsync(scene.Name, "deployment/pico-server"))!["status"]!["readyReplicas"]);
        await ScaleAsync(3);
        (await release.UpgradeAsync([.. scaled, "commonLabels.changed=yes"])).Succeeded(); // 2
        await release.RollBackAsync(1); // 3
        Assert.Equal(3, await ReplicasAsync());

        (await release.UpgradeAsync([.. alone, "server.replicas=2"], Force)).Succeeded(); // 4
        Assert.Equal(2, await ReplicasAsync());
        Assert.Empty(await scene.Kubectl.ListAsync(scene.Name, "hpa"));

        // Switched on for a release that runs, it finds the servers that are there. Once it has scaled, the number leaves the revisions.
        (await release.UpgradeAsync(scaled)).Succeeded(); // 5
        Assert.Equal(2, await ReplicasAsync());
        await ScaleAsync(3);
        (await release.UpgradeAsync(scaled)).Succeeded(); // 6
        await ScaleAsync(4);
        (await release.UpgradeAsync([.. scaled, "commonLabels.changed=yes"])).Succeeded();
        await release.RollBackAsync(6);
        Assert.Equal(4, await ReplicasAsync());

        await release.RollBackAsync(4, Force);
        Assert.Equal(2, await ReplicasAsync());
        Assert.Empty(await scene.Kubectl.ListAsync(scene.Name, "hpa"));

        // As the autoscaler writes it: the cluster may have no metrics.
        Task ScaleAsync(int replicas) => scene.Kubectl.RunAsync("scale", "deployment/pico-server", $"--replicas={replicas}", "--namespace", scene.Name);

        async Task<int?> ReplicasAsync() => (int?)(await scene.Kubectl.FindAsync(scene.Name, "deployment/pico-server"))!["spec"]!["replicas"];
    }

    [Fact]
    public async Task CertificateSource_ChangesBothWays_AndEveryPodGetsItsAgentMeanwhile()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);
        using var folder = new TempFolder();
        var authority = new TestAuthority("authority");
        var files = authority.Issue($"pico-webhook.{scene.Name}.svc").WriteTo(folder);
        await scene.Kubectl.RunAsync("label", "namespace", scene.Name, $"pico.dev/release={release.ClusterName}");
        await scene.Kubectl.RunAsync("create", "secret", "tls", "mine", "--cert", files.Certificate, "--key", files.Key, "--namespace", scene.Name);
        (await UpgradeAsync("given")).Succeeded();
        await Eventually.TrueAsync("pods get agents", TimeSpan.FromMinutes(1), _ => GetsAgentAsync());

        await ChangeAsync("self");
        await ChangeAsync("given");

        // As cert-manager writes the field.
        await scene.Kubectl.RunAsync(
            "patch", $"mutatingwebhookconfiguration/{release.ClusterName}-injector", "--type=json", "--field-manager=cert-manager-cainjector",
            """--patch=[{"op": "replace", "path": "/webhooks/0/clientConfig/caBundle", "value": "AAAA"}]""");
        Assert.Contains("Upgrade with injector.certificate.source=self", (await UpgradeAsync("given")).Error, StringComparison.Ordinal);
        (await UpgradeAsync("self")).Succeeded();
        await Eventually.TrueAsync("pods get agents again", TimeSpan.FromMinutes(1), _ => GetsAgentAsync());
        (await UpgradeAsync("given", "--dry-run=server")).Succeeded();

        Task<CommandResult> UpgradeAsync(string source, string option = "--wait") => release.UpgradeAsync(
            [$"injector.certificate.source={source}", "injector.certificate.existingSecret=mine", "injector.timeoutSeconds=20"],
            option, "--set-file", $"injector.certificate.caBundle={authority.WriteTo(folder)}");

        async Task<bool> GetsAgentAsync() => (await scene.Kubectl.TryAdmitAsync(scene.Name, "labels: {pico.dev/inject: 'true'}"))
            .Succeeded().Text.Contains($"pico-upstream.{scene.Name}.svc", StringComparison.Ordinal);

        async Task ChangeAsync(string source)
        {
            var old = (await scene.Kubectl.ListAsync(scene.Name, PicoRelease.ControllerPods)).Single(PicoRelease.IsReady)["metadata"]!["name"];
            var change = Task.WhenAll(SucceedAsync(), scene.Kubectl.UntilGoneAsync(scene.Name, $"pod/{old}", TimeSpan.FromMinutes(2)));
            using var second = new PeriodicTimer(TimeSpan.FromSeconds(1), TimeProvider.System);
            while (!change.IsCompleted && await second.WaitForNextTickAsync(TestContext.Current.CancellationToken))
                Assert.True(await GetsAgentAsync(), $"A pod got no agent during the change to {source}.");
            await change;
            Assert.True(await GetsAgentAsync(), $"A pod got no agent after the change to {source}.");

            async Task SucceedAsync() => (await UpgradeAsync(source)).Succeeded();
        }
    }
}
