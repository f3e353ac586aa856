using Pico.ClusterTests.Charts;

namespace Pico.ClusterTests.Fixtures;

/// <summary>A release in a test's own namespace, which it alone serves. It disturbs no other test.</summary>
internal sealed class SmallRelease(TestNamespace scene) : IAsyncDisposable
{
    private const string Name = "pico";

    /// <summary>With these values, no pod finds a node, so no controller answers.</summary>
    public static string[] NoPods { get; } = ["server.nodeSelector.absent=true", "controller.nodeSelector.absent=true"];

    /// <summary><c>helm</c> for Helm 4, or <c>helm3</c>.</summary>
    public string Program { get; init; } = "helm";

    /// <summary>The name of its cluster-wide objects.</summary>
    public string ClusterName => $"{scene.Name}-{Name}";

    /// <summary>The chart for the next installation or upgrade.</summary>
    public string Chart { get; set; } = Helm.Chart;

    /// <summary>Installs or upgrades it; the caller judges the exit code.</summary>
    public Task<CommandResult> UpgradeAsync(IEnumerable<string> values, params string[] options)
    {
        string[] small =
        [
            "crd.install=false", "server.replicas=1", "server.drainDelay=0s", "server.resources.requests.cpu=10m", "controller.replicas=1",
            $"controller.watchNamespaces={{{scene.Name}}}",
        ];
        return HelmAsync(["upgrade", Name, Chart, "--install", "--set", string.Join(',', [.. Images.ChartValues, .. small, .. values]), .. options]);
    }

    /// <summary>Goes back to a revision.</summary>
    public async Task RollBackAsync(int revision, params string[] options) => (await HelmAsync(["rollback", Name, $"{revision}", .. options])).Succeeded();

    /// <summary>Removes it. What its controller has made goes with the namespace.</summary>
    public async ValueTask DisposeAsync() => await HelmAsync(["uninstall", Name, "--no-hooks"]);

    private Task<CommandResult> HelmAsync(string[] arguments) => scene.Pico.RunHelmAsync(Program, [.. arguments, "--namespace", scene.Name]);
}
