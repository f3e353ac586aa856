using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Load;

/// <summary>A second release, without servers and with a <c>clusterName</c>, whose namespace has each kind of ID with <c>$(CLUSTER_NAME)</c>.</summary>
internal sealed class NamedRelease(TestNamespace place) : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly SmallRelease _release = new(place);
    private string[] _values = [];

    /// <summary>The IDs that its agents register.</summary>
    public static IReadOnlyList<string> Endpoints { get; } = ["hq-annotated", "hq-selected", "hq-service"];

    public TestNamespace Place => place;

    /// <summary>Installs the last release. Its agents connect to the shared installation.</summary>
    public async Task InstallAsync()
    {
        using var folder = new TempFolder();
        var upstream = (await place.Kubectl.FindAsync(PicoRelease.Namespace, "service/pico-upstream"))!["spec"]!["clusterIP"];
        _values = ["server.enabled=false", "clusterName=hq", $"injector.agent.server=ws://{upstream}:8001", "injector.failurePolicy=Fail"];
        await place.Kubectl.RunAsync("label", "namespace", place.Name, $"pico.dev/release={_release.ClusterName}");
        _release.Chart = await Helm.ExportReleasedAsync(folder);
        (await _release.UpgradeAsync([.. _values, .. Images.ReleasedChartValues], "--wait")).Succeeded();
        _release.Chart = Helm.Chart;

        await place.ApplyAsync(Manifests.Endpoint("selected", "$(CLUSTER_NAME)-selected", "web"));
        await place.DeployAsync(Manifests.Service("web", "pico.dev/endpoints: $(CLUSTER_NAME)-annotated/8080"), "web");
        await place.Kubectl.RunAsync("expose", "deployment/web", "--port", "8080", "--namespace", place.Name);
        await place.ApplyAsync(Manifests.ServiceEndpoint("service", "$(CLUSTER_NAME)-service", "web", "8080"));
        await UntilReadyAsync();
    }

    public async Task UpgradeAsync() => (await _release.UpgradeAsync(_values, "--wait")).Succeeded();

    public Task RollBackAsync() => _release.RollBackAsync(1, "--force-conflicts", "--wait");

    /// <summary>Waits until both PicoEndpoints are ready under the cluster's name, and still store the variable.</summary>
    public Task UntilReadyAsync() => place.Kubectl.UntilAsync("the PicoEndpoints are whole", place.Name, "picoendpoints", Patience, endpoints =>
        endpoints.Count == 2 && endpoints.All(endpoint =>
            Conditions.IsTrue(endpoint, "Ready")
            && (string?)endpoint["spec"]!["endpointId"] == $"$(CLUSTER_NAME)-{endpoint["metadata"]!["name"]}"
            && (string?)endpoint["status"]!["claim"]?["endpointId"] == $"hq-{endpoint["metadata"]!["name"]}"));

    public async ValueTask DisposeAsync()
    {
        await _release.DisposeAsync();
        await place.DisposeAsync();
    }
}
