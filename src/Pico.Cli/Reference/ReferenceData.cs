using System.Diagnostics.Metrics;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.Agent;
using Pico.Agent.Local;
using Pico.AgentCommands;
using Pico.Cli.Metrics;
using Pico.Configuration.Commands;
using Pico.Configuration.Loading;
using Pico.Configuration.Reference;
using Pico.Kubernetes;
using Pico.Server.Admin.Metrics;
using Pico.Server.Hosting;

namespace Pico.Cli.Reference;

/// <summary>
/// Writes docs/reference.json: every name that users may write down (in scripts, manifests, dashboards), for other tools, and for the test that none of them goes away.
/// A list is a set, and an object is keyed by names, so that two versions can be compared.
/// </summary>
internal static class ReferenceData
{
    private static readonly JsonSerializerOptions Format = new() { WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, NewLine = "\n" };

    /// <summary>The document. <paramref name="repository"/> is the folder that has the chart and the manifests.</summary>
    public static async Task<string> WriteAsync(IEnumerable<Verb> verbs, string repository)
    {
        var server = await PicoServer.DescribeNamesAsync();
        var agentVerbs = AgentVerbs.Create("pico-agent");
        var resources = ReadResources(Path.Combine(repository, "manifests", "crd.yaml"));
        var document = new JsonObject
        {
            ["verbs"] = OptionNames.Of(verbs),
            ["agentVerbs"] = Names(agentVerbs.Select(v => v.Text.Name)),
            ["agentOptions"] = OptionNames.Of(agentVerbs),
            ["exitCodes"] = new JsonObject { ["clean"] = ExitCode.Clean, ["failure"] = ExitCode.Failure, ["usage"] = ExitCode.Usage },
            ["endpointSettings"] = Names(AgentSettings.EndpointKeys),
            ["headers"] = Names(server.Headers),
            ["errors"] = Keyed(server.Errors, e => e.Key, e => JsonValue.Create(e.Value)),
            ["paths"] = new JsonObject
            {
                ["server"] = Keyed(server.Paths, p => p.Path, p => Names(p.Methods)),
                ["agent"] = Names(PicoAgent.Paths),
                ["controller"] = Names(PicoController.Paths),
            },
            ["api"] = Keyed(server.Schemas, s => s.Key, s => SchemaNames.Of(s.Value!.AsObject(), server.Schemas)),
            ["metrics"] = new JsonObject
            {
                ["server"] = Keyed(await PicoServer.DescribeInstrumentsAsync(), MetricNames.NameOf, Describe),
                ["controller"] = Keyed(PicoController.DescribeInstruments(), MetricNames.NameOf, Describe),
                ["agent"] = Keyed(AgentMetrics.All, m => m.Name, m => Metric(m.Type, m.Labels)),
            },
            ["annotations"] = Names(PicoController.DescribeAnnotations(Verbs.ControllerVerb.AgentOptions)),
            ["resources"] = Keyed(resources, r => r.Key, r => KubectlNames(r.Value)),
            ["picoEndpoint"] = Fields(resources["PicoEndpoint"]),
            ["picoCustomer"] = Fields(resources["PicoCustomer"]),
            ["picoWorkloadCluster"] = Fields(resources["PicoWorkloadCluster"]),
            ["chart"] = SchemaNames.Of(JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(repository, "charts", "pico", "values.schema.json")))!.AsObject()),
        };
        return document.ToJsonString(Format) + "\n";
    }

    private static JsonObject Describe(Instrument instrument) => Metric(MetricNames.TypeOf(instrument), MetricLabels.Of(instrument.Name));

    private static JsonObject Metric(string type, IEnumerable<string> labels) => new() { ["type"] = type, ["labels"] = Names(labels) };

    // YAML without types becomes JSON, which is what the schema of a resource is.
    private static Dictionary<string, JsonNode> ReadResources(string file) => YamlDocuments.Read(File.ReadAllText(file))
        .Select(document => JsonObject.Create(document.Value)!["spec"]!)
        .ToDictionary(definition => $"{definition["names"]!["kind"]}");

    private static JsonObject Fields(JsonNode definition) =>
        Keyed(definition["versions"]!.AsArray(), v => $"{v!["name"]}", v => SchemaNames.Of(v!["schema"]!["openAPIV3Schema"]!.AsObject()));

    // What scripts give to kubectl: the resource's names, and the fields for --field-selector.
    private static JsonNode KubectlNames(JsonNode definition)
    {
        var names = definition["names"]!.DeepClone();
        var selectable = definition["versions"]!.AsArray().SelectMany(version => version!["selectableFields"]?.AsArray() ?? []);
        names["selectableFields"] = Names(selectable.Select(field => $"{field!["jsonPath"]}"));
        return names;
    }

    private static JsonArray Names(IEnumerable<string> names) => new([.. names.Order(StringComparer.Ordinal).Select(n => JsonValue.Create(n))]);

    private static JsonObject Keyed<T>(IEnumerable<T> items, Func<T, string> key, Func<T, JsonNode> describe)
    {
        var keyed = new JsonObject();
        foreach (var item in items.OrderBy(key, StringComparer.Ordinal))
            keyed[key(item)] = describe(item);
        return keyed;
    }
}
