using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using k8s.Models;
using Pico.Configuration.Loading;
using Pico.Core.Endpoints;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Model.Customers;
using Pico.Model.WorkloadClusters;

namespace Pico.Tests.Kubernetes.Resources;

/// <summary>
/// Each CRD has exactly the fields that the code reads or writes. The API server silently drops a field that its CRD lacks.
/// Fields are compared by their paths, such as <c>spec.endpoints[0].name</c>.
/// </summary>
public sealed partial class CrdFieldsTests
{
    private const string Unknown = "unknownField";
    private const string Item = "[0]";

    private static readonly JsonSerializerOptions Types = new() { TypeInfoResolver = KubeTypes.Default, PropertyNamingPolicy = JsonNamingPolicy.CamelCase };

    /// <summary>Reads a raw spec, and returns its validation errors.</summary>
    private delegate IEnumerable<string> SpecReader(JsonElement spec);

    public static TheoryData<string> Kinds => [.. ReadSchemas().Keys];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Resource_HasTheSameFields_InItsCrdAndInTheCode(string kind)
    {
        var inCrd = ListSchema(ReadSchemas()[kind], "").Where(IsOwn).ToArray();
        var inCode = ListCode(kind).Where(IsOwn).ToArray();

        string[] differences =
        [
            .. inCrd.Except(inCode).Select(field => $"{field} is only in the CRD"),
            .. inCode.Except(inCrd).Select(field => $"{field} is only in the code"),
        ];

        Assert.Contains("status.conditions[0].reason", inCrd);
        Assert.True(differences.Length == 0, $"{kind}: {string.Join("; ", differences)}. After you change a CRD, run 'make manifests'.");
    }

    // The chart copies shared fields between the CRDs, so only the rendered ones are complete.
    private static Dictionary<string, JsonNode> ReadSchemas() =>
        YamlDocuments.Read(File.ReadAllText(Path.Combine(Repository.Root, "manifests", "crd.yaml")))
            .Select(document => JsonObject.Create(document.Value)!["spec"]!)
            .ToDictionary(crd => $"{crd["names"]!["kind"]}", crd => crd["versions"]!.AsArray().Single()!["schema"]!["openAPIV3Schema"]!);

    private static IEnumerable<string> ListCode(string kind) => kind switch
    {
        nameof(PicoEndpoint) =>
        [
            .. ListType(typeof(PicoEndpoint), ""),
            .. PolicyFields.Names.SelectMany(name => ListReader(ReadSettings, $"spec.{name}").Prepend($"spec.{name}")),
        ],
        nameof(PicoCustomer) =>
        [
            .. ListType(typeof(PicoCustomer), ""),
            .. ListReader(spec => CustomerRules.Read("acme", spec).Problems, "spec"),
            .. ListType(typeof(IList<V1NetworkPolicyPeer>), "spec.endpoints[0].from"), // the controller copies it into a PicoEndpoint
        ],
        nameof(PicoWorkloadCluster) =>
        [
            .. ListType(typeof(PicoWorkloadCluster), ""),
            .. ListReader(spec => WorkloadClusterSpec.Read(spec).Problems, "spec"),
        ],
        _ => throw new ArgumentException($"Add the code that reads a {kind} to this test.", nameof(kind)),
    };

    private static List<string> ReadSettings(JsonElement spec)
    {
        var problems = new List<string>();
        PolicyFields.Read(name => spec.TryGetProperty(name, out var field) ? field : null, "spec", isTcp: false, problems);
        return problems;
    }

    private static IEnumerable<string> ListSchema(JsonNode schema, string path)
    {
        if (schema["items"] is { } items)
            return ListSchema(items, path + Item);
        return from field in schema["properties"]?.AsObject() ?? []
               let inner = Join(path, field.Key)
               from found in ListSchema(field.Value!, inner).Prepend(inner)
               select found;
    }

    private static IEnumerable<string> ListType(Type type, string path)
    {
        var info = Types.GetTypeInfo(Nullable.GetUnderlyingType(type) ?? type);
        if (info.Kind == JsonTypeInfoKind.Enumerable)
            return ListType(info.ElementType!, path + Item);
        return from property in info.Properties
               where property is { Get: not null, IsExtensionData: false } // an ignored property has no getter
               let inner = Join(path, property.Name)
               from found in ListType(property.PropertyType, inner).Prepend(inner)
               select found;
    }

    // A reader of raw JSON names all fields of an object when it meets an unknown one there.
    private static IEnumerable<string> ListReader(SpecReader read, string path) =>
        from parent in new[] { path, path + Item }
        let start = $"{parent}.{Unknown} is unknown: expected "
        from problem in read(SpecWithUnknownField(parent))
        where problem.StartsWith(start, StringComparison.Ordinal)
        from name in FieldName().Matches(problem[start.Length..])
        let inner = Join(parent, name.Value)
        from found in ListReader(read, inner).Prepend(inner)
        select found;

    private static JsonElement SpecWithUnknownField(string parent)
    {
        var json = $$"""{"{{Unknown}}": true}""";
        foreach (var step in parent.Split('.').Skip(1).Reverse())
        {
            var isList = step.EndsWith(Item, StringComparison.Ordinal);
            json = isList ? $$"""{"{{step[..^Item.Length]}}": [{{json}}]}""" : $$"""{"{{step}}": {{json}} }""";
        }

        return JsonElement.Parse(json);
    }

    private static bool IsOwn(string path) => path.Split('.')[0] is "spec" or "status";

    private static string Join(string path, string name) => path.Length == 0 ? name : $"{path}.{name}";

    [GeneratedRegex(@"\b(?!(?:one|of|or)\b)\w+")]
    private static partial Regex FieldName();
}
