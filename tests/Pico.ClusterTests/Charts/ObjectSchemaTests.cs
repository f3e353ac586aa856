namespace Pico.ClusterTests.Charts;

/// <summary>Rendered objects against the published schemas of Kubernetes and of the operators (<c>kubernetes-models</c>).</summary>
public sealed class ObjectSchemaTests
{
    private static readonly string Peers = Path.Combine(Repository.Root, "tests", "Pico.IntegrationTests");

    /// <summary>The schemas lack a field of the renderings for later versions. DryRunTests gives those to an API server.</summary>
    [Fact]
    public async Task Objects_OfEverySetOfValues_AreValid_AndHaveNoFieldNewerThan128()
    {
        var objects = new List<KubeObject>();
        foreach (var values in ValueSets.Names)
            objects.AddRange((await Helm.RenderAsync(values, ValueSets.Kubernetes[0])).Objects);

        // The schemas lack the admission policy's kinds. AccidentalAccessTests has an API server enforce it.
        var faults = await ValidateAsync(objects.Where(static each => each.Kind is not ("ValidatingAdmissionPolicy" or "ValidatingAdmissionPolicyBinding")));

        Assert.True(faults.Length == 0, faults);
    }

    [Fact]
    public async Task Objects_ForGke_AreValid()
    {
        var rendered = await Helm.TryAsync("gke: {enabled: true}", "--values", ValueSets.File(ValueSets.Everything), "--show-only", "templates/gke.yaml");

        var objects = Rendering.Parse(rendered.Succeeded().Text).Objects;

        Assert.Equal(6, objects.Count);
        Assert.Equal("", await ValidateAsync(objects));
    }

    [Fact]
    public async Task Examples_ForRemoteServices_AreValid()
    {
        var files = Directory.GetFiles(Path.Combine(Repository.Root, "manifests", "examples", "remote"));

        Assert.NotEmpty(files);
        Assert.Equal("", await ValidateAsync(files.SelectMany(file => Rendering.Parse(File.ReadAllText(file)).Objects)));
    }

    [Fact]
    public async Task Validation_FindsANewerField_AndALabelThatIsNoString()
    {
        var faults = await ValidateAsync(Rendering.Parse("""
            {apiVersion: v1, kind: Service, metadata: {name: newer}, spec: {trafficDistribution: PreferClose}}
            ---
            {apiVersion: v1, kind: Service, metadata: {name: unquoted, labels: {a: true}}}
            """).Objects);

        Assert.Contains("Service newer: unknown field trafficDistribution", faults, StringComparison.Ordinal);
        Assert.Contains("labels/a must be string", faults, StringComparison.Ordinal);
    }

    private static async Task<string> ValidateAsync(IEnumerable<KubeObject> objects)
    {
        if (!Directory.Exists(Path.Combine(Peers, "node_modules", "kubernetes-models")))
            throw Tool.Lacking("The package kubernetes-models is not installed: npm ci --prefix tests/Pico.IntegrationTests");
        using var folder = new TempFolder();
        var file = folder.Write("objects.json", $"[{string.Join(',', objects.Select(o => o.Json.ToJsonString()).Distinct())}]");
        return (await Command.RunAsync(Tool.Node, Path.Combine(Peers, "Peers", "validate_objects.js"), file)).Succeeded().Text;
    }
}
