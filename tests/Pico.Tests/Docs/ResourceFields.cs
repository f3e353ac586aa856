using System.Text;
using System.Text.Json.Nodes;
using Pico.Configuration.Loading;
using Pico.Configuration.Reference;

namespace Pico.Tests.Docs;

/// <summary>Writes the reference of the resources' fields, from their rendered definitions.</summary>
internal static class ResourceFields
{
    private static readonly string[] Parts = ["spec", "status"];

    /// <summary>The page, with a section for each resource.</summary>
    public static string Write()
    {
        var resources = YamlDocuments.Read(File.ReadAllText(Path.Combine(Repository.Root, "manifests", "crd.yaml")))
            .Select(document => JsonObject.Create(document.Value)!["spec"]!)
            .Select(definition => (Kind: $"{definition["names"]!["kind"]}", Definition: definition))
            .ToArray();
        var links = string.Join(", ", resources.Select(resource => $"[{resource.Kind}](#{resource.Kind.ToLowerInvariant()})"));
        var page = new StringBuilder("# Resources\n\n<!-- Generated from the CRDs by `make docs`; do not edit. -->\n\n");
        page.Append($"This page lists the fields of Pico's custom resources: {links}.\n");
        foreach (var (kind, definition) in resources)
        {
            var version = definition["versions"]!.AsArray().Single()!;
            var schema = version["schema"]!["openAPIV3Schema"]!;
            var shortNames = Quote(Words(definition["names"]!["shortNames"]));
            page.Append($"\n## {kind}\n\n{schema["description"]}\n\n");
            page.Append($"Its `apiVersion` is `{definition["group"]}/{version["name"]}`, and its short name {shortNames}.\n");
            foreach (var part in Parts)
            {
                page.Append($"\n| field of `{part}` | type | meaning |\n| --- | --- | --- |\n");
                WriteRows(page, "", schema["properties"]![part]!);
            }
        }

        return page.ToString();
    }

    // Below the top, a field without a description is one of Kubernetes' own or explains itself. The row above it only names it.
    private static void WriteRows(StringBuilder page, string prefix, JsonNode parent)
    {
        foreach (var (name, field) in Fields(parent).Where(field => prefix.Length == 0 || IsDescribed(field.Schema)))
        {
            var description = field["description"] ?? throw new InvalidDataException($"The field {name} needs a description in its CRD.");
            var item = field["items"] ?? field;
            var others = Fields(item).Where(inner => !IsDescribed(inner.Schema)).Select(inner => inner.Name).ToArray();
            string?[] facts = [TypeOf(field), LimitOf(field), Words(parent["required"]).Contains(name) ? "required" : null];
            page.Append($"| `{prefix}{name}` | {string.Join(", ", facts.OfType<string>())} | {OptionTable.Escape($"{description}")}");
            page.Append(field["default"] is { } byDefault ? $" Default {byDefault}." : "");
            page.Append(others.Length > 0 ? $" It has {Quote(others)}." : "").Append(" |\n");
            WriteRows(page, prefix + name + (item == field ? "." : "[]."), item);
        }
    }

    private static string TypeOf(JsonNode field) => field switch
    {
        _ when field["enum"] is { } choices => Quote(Words(choices)),
        _ when field["x-kubernetes-int-or-string"] is not null => "integer or string",
        _ when $"{field["format"]}" == "date-time" => "time",
        _ when field["items"] is not null => "list",
        _ => $"{field["type"]}",
    };

    private static string? LimitOf(JsonNode field) => (field["minimum"], field["maximum"], field["maxItems"], field["maxLength"]) switch
    {
        ({ } least, { } most, _, _) => $"{least} to {most}",
        (_, _, { } items, _) => $"up to {items} items",
        (_, _, _, { } length) => $"up to {length} characters",
        _ => null,
    };

    private static IEnumerable<(string Name, JsonNode Schema)> Fields(JsonNode parent) =>
        (parent["properties"]?.AsObject() ?? []).Select(property => (property.Key, property.Value!));

    private static bool IsDescribed(JsonNode field) => field["description"] is not null;

    private static IEnumerable<string> Words(JsonNode? list) => (list?.AsArray() ?? []).Select(word => $"{word}");

    private static string Quote(IEnumerable<string> words) => string.Join(", ", words.Select(word => $"`{word}`"));
}
