using System.Text.Json.Nodes;

namespace Pico.Tests.Fixtures.Kubernetes;

/// <summary>Applies <c>add</c> and <c>replace</c> operations as an API server does, independent of what made them.</summary>
internal static class Rfc6902
{
    public static JsonObject Apply(JsonObject document, JsonArray patch)
    {
        var result = (JsonObject)document.DeepClone();
        foreach (var operation in patch)
        {
            var name = (string?)operation!["op"];
            Assert.Contains(name, (string[])["add", "replace"]);
            var path = ((string)operation["path"]!).Split('/')[1..].Select(p => p.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal)).ToArray();
            JsonNode parent = result;
            foreach (var part in path[..^1])
                parent = (parent is JsonArray list ? list[int.Parse(part)] : parent[part]) ?? throw new InvalidOperationException($"{operation["path"]} leads nowhere.");
            if (name == "replace" && parent is JsonArray replaced)
                replaced[int.Parse(path[^1])] = operation["value"]!.DeepClone();
            else if (name == "replace" && parent[path[^1]] is null)
                Assert.Fail($"{operation["path"]} is not there to be replaced.");
            else if (parent is JsonArray items)
                items.Insert(path[^1] == "-" ? items.Count : int.Parse(path[^1]), operation["value"]!.DeepClone());
            else
                parent[path[^1]] = operation["value"]!.DeepClone();
        }

        return result;
    }
}
