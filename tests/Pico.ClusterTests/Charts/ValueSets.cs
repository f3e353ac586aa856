namespace Pico.ClusterTests.Charts;

/// <summary>The sets of values (charts/pico/ci) and the versions of Kubernetes that every check of the rendered objects runs over.</summary>
internal static class ValueSets
{
    public const string Default = "default";
    public const string Everything = "everything";
    public const string Namespaced = "namespaced";
    public const string Workload = "workload";

    /// <summary>The oldest that the chart is for, and today's.</summary>
    public static readonly string[] Kubernetes = ["1.30.0", "1.34.0"];

    /// <summary>The sets for single platforms.</summary>
    public static readonly string[] Platforms = ["aks", "eks", "gke-autopilot", "gke-private", "k3s", "kind", "openshift", "rancher"];

    /// <summary>Every set by name.</summary>
    public static string[] Names { get; } =
        [.. Directory.GetFiles(Path.Combine(Helm.Chart, "ci"), "*-values.yaml").Select(f => Path.GetFileName(f)[..^"-values.yaml".Length]).Order(StringComparer.Ordinal)];

    /// <summary>Every set on every version; those of platforms on the newest.</summary>
    public static IEnumerable<TheoryDataRow<string, string>> All { get; } =
        [.. Names.SelectMany(n => (Platforms.Contains(n) ? Kubernetes[^1..] : Kubernetes).Select(k => new TheoryDataRow<string, string>(n, k)))];

    /// <summary>The same, without the set that has no servers.</summary>
    public static IEnumerable<TheoryDataRow<string, string>> WithServers => All.Where(row => row.Data.Item1 != Workload);

    /// <summary>What an API server has beside what Helm knows: the operators that the values ask for.</summary>
    public static string[] ApiVersions { get; } = ["--api-versions", "monitoring.coreos.com/v1,cert-manager.io/v1,gateway.networking.k8s.io/v1"];

    public static string File(string name) => Path.Combine(Helm.Chart, "ci", name + "-values.yaml");
}
