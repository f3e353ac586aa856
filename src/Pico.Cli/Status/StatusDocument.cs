using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.Cli.Settings;

namespace Pico.Cli.Status;

/// <summary>A status for programs: JSON or YAML, with all that the server said, known to this pico or not.</summary>
internal static class StatusDocument
{
    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    /// <summary>The things of a page of <paramref name="section"/>, each detached; null if it is no list.</summary>
    public static IReadOnlyList<JsonNode>? ItemsOf(StatusSection section, JsonNode page) => section switch
    {
        StatusSection.Nodes or StatusSection.Endpoints or StatusSection.Tunnels or StatusSection.Ports
            or StatusSection.Customers or StatusSection.Agents or StatusSection.Events or StatusSection.Connections or StatusSection.Clusters =>
            [.. page["items"]!.AsArray().Select(i => i!.DeepClone())],
        StatusSection.Upstreams => [.. page["items"]!.AsArray().SelectMany(e => Upstreams(e!))],
        _ => null,
    };

    /// <summary>The answer itself, or for one customer the only item of its list. Throws <see cref="AdminException"/> if there is no such customer.</summary>
    public static JsonNode ObjectOf(StatusSettings settings, JsonNode answer) =>
        settings.Section != StatusSection.Customer ? answer
        : answer["items"] is JsonArray and [{ } customer] ? customer
        : throw new AdminException($"unknown customer '{ConsoleText.Printable(settings.Id)}'. Run 'pico status customers' to list all customers.");

    /// <summary>Writes a document; <paramref name="isOneOfMany"/>: others follow, so JSON stands on one line, and YAML after its marker.</summary>
    public static void Write(TextWriter output, StatusOutput format, JsonNode document, bool isOneOfMany)
    {
        if (format == StatusOutput.Json)
        {
            output.WriteLine(isOneOfMany ? document.ToJsonString() : document.ToJsonString(Indented));
            return;
        }

        if (isOneOfMany)
            output.Write("---\n");
        YamlJson.Write(output, document);
    }

    // Each with its endpoint, which the nesting says otherwise.
    private static IEnumerable<JsonNode> Upstreams(JsonNode endpoint)
    {
        foreach (var upstream in endpoint["upstreams"]!.AsArray())
        {
            var copy = new JsonObject { ["endpoint"] = endpoint["id"]!.DeepClone() };
            foreach (var (name, value) in upstream!.AsObject())
                copy[name] = value?.DeepClone();
            yield return copy;
        }
    }
}
