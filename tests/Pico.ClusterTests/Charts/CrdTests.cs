using System.Text.Json.Nodes;

namespace Pico.ClusterTests.Charts;

/// <summary>The resource definitions as they are rendered.</summary>
public sealed class CrdTests
{
    private const string Customers = "picocustomers.pico.dev";
    private const string Clusters = "picoworkloadclusters.pico.dev";

    public static IEnumerable<TheoryDataRow<string>> Versions { get; } = [.. ValueSets.Kubernetes.Select(k => new TheoryDataRow<string>(k))];

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task Definition_HasCelRules(string kubernetes)
    {
        var rules = Schemas(Schema(await DefinitionAsync(kubernetes)), "").SelectMany(s => s.Schema["x-kubernetes-validations"] as JsonArray ?? []).Select(r => r!).ToArray();

        Assert.NotEmpty(rules);
        Assert.Null(Schema(await DefinitionAsync(kubernetes))["properties"]!["spec"]!["oneOf"]); // it would hide the rules' messages
        Assert.All(rules, r => Assert.False(string.IsNullOrWhiteSpace((string?)r["message"])));
        Assert.Contains(rules, r => (string?)r["rule"] == "has(self.remote) || has(self.selector) != has(self.serviceRef)");
    }

    /// <summary>kubernetes.io, "Specifying a structural schema": every value has a type, and what forbids says nothing about structure.</summary>
    [Theory]
    [MemberData(nameof(Versions))]
    public async Task Definition_IsStructural(string kubernetes)
    {
        JsonObject[] roots = [.. (await Helm.RenderAsync(ValueSets.Default, kubernetes)).Of("CustomResourceDefinition").Select(Schema)];
        Assert.All(roots.SelectMany(schema => Schemas(schema, "root")), s =>
        {
            Assert.True(s.Schema["type"] is not null || (bool?)s.Schema["x-kubernetes-int-or-string"] == true, $"{s.Path} has no type");
            Assert.False(s.Schema.ContainsKey("properties") && s.Schema.ContainsKey("additionalProperties"), $"{s.Path} has properties and additionalProperties");
            foreach (var junctor in (string[])["allOf", "anyOf", "oneOf", "not"])
                AssertNoStructure(s.Schema[junctor], $"{s.Path}.{junctor}");
        });
        Assert.All(roots, schema => Assert.Equal("object", (string?)schema["type"]));
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task Definition_IsTheSame_ForEveryVersion(string kubernetes)
    {
        var (here, today) = (await DefinitionAsync(kubernetes), await DefinitionAsync("1.34.0"));

        Assert.True(JsonNode.DeepEquals(today.Json, here.Json));
        Assert.Equal("keep", (string?)here.Json["metadata"]!["annotations"]!["helm.sh/resource-policy"]);
        Assert.Equal("Prune=false", (string?)here.Json["metadata"]!["annotations"]!["argocd.argoproj.io/sync-options"]);
        Assert.Empty((await Helm.RenderAsync("minimal", kubernetes)).Of("CustomResourceDefinition"));
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task Customer_HasTheSettingsOfAPicoEndpoint_AndRules(string kubernetes)
    {
        var definition = await DefinitionAsync(kubernetes, Customers);
        var entry = Schema(definition)["properties"]!["spec"]!["properties"]!["endpoints"]!["items"]!["properties"]!;
        var spec = Schema(await DefinitionAsync(kubernetes))["properties"]!["spec"]!["properties"]!;

        Assert.True(JsonNode.DeepEquals(spec["access"], entry["access"]));
        Assert.True(JsonNode.DeepEquals(spec["service"]!["properties"]!["from"], entry["from"]));
        Assert.Contains(Schemas(Schema(definition), ""), s => s.Schema.ContainsKey("x-kubernetes-validations"));
        Assert.Equal("keep", (string?)definition.Json["metadata"]!["annotations"]!["helm.sh/resource-policy"]);
        Assert.Equal("Prune=false", (string?)definition.Json["metadata"]!["annotations"]!["argocd.argoproj.io/sync-options"]);
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task WorkloadCluster_SurvivesUninstallAndDeleteAll_AndHasRules(string kubernetes)
    {
        var definition = await DefinitionAsync(kubernetes, Clusters);

        Assert.Equal("""["pico"]""", definition.Spec["names"]!["categories"]!.ToJsonString());
        Assert.Equal("keep", (string?)definition.Json["metadata"]!["annotations"]!["helm.sh/resource-policy"]);
        Assert.Equal("Prune=false", (string?)definition.Json["metadata"]!["annotations"]!["argocd.argoproj.io/sync-options"]);
        Assert.Contains(Schemas(Schema(definition), ""), s => s.Schema.ContainsKey("x-kubernetes-validations"));
    }

    [Theory]
    [InlineData("1.30.0", false)]
    [InlineData("1.34.0", true)]
    public async Task Customer_HasSelectableFields_WhereTheApiServerKeepsThem(string kubernetes, bool hasFields) =>
        Assert.Equal(hasFields, (await DefinitionAsync(kubernetes, Customers)).Spec["versions"]![0]!["selectableFields"] is not null);

    private static async Task<KubeObject> DefinitionAsync(string kubernetes, string name = "picoendpoints.pico.dev") =>
        (await Helm.RenderAsync(ValueSets.Default, kubernetes)).Get("CustomResourceDefinition", name);

    private static JsonObject Schema(KubeObject definition) => definition.Spec["versions"]!.AsArray().Single()!["schema"]!["openAPIV3Schema"]!.AsObject();

    private static IEnumerable<(string Path, JsonObject Schema)> Schemas(JsonObject schema, string path)
    {
        yield return (path, schema);
        var parts = (schema["properties"] as JsonObject ?? []).Select(p => (p.Key, p.Value)).Append(("[]", schema["items"])).Append(("*", schema["additionalProperties"]));
        foreach (var (name, part) in parts)
        {
            if (part is JsonObject inner)
            {
                foreach (var deeper in Schemas(inner, $"{path}.{name}"))
                    yield return deeper;
            }
        }
    }

    private static void AssertNoStructure(JsonNode? node, string path)
    {
        if (node is JsonArray items)
        {
            Assert.All(items, i => AssertNoStructure(i, path));
        }
        else if (node is JsonObject schema)
        {
            foreach (var forbidden in (string[])["type", "description", "default", "additionalProperties", "nullable", "title"])
                Assert.False(schema.ContainsKey(forbidden), $"{path} has {forbidden}");
            foreach (var junctor in (string[])["allOf", "anyOf", "oneOf", "not"])
                AssertNoStructure(schema[junctor], path);
        }
    }
}
