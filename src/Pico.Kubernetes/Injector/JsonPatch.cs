using System.Globalization;
using System.Text.Json.Nodes;
using Pico.Kubernetes.Resources.Client;

namespace Pico.Kubernetes.Injector;

/// <summary>A JSON Patch (RFC 6902). What it adds never replaces what is there; objects and lists on the way are made when missing.</summary>
/// <param name="document">What the patch is for; it is changed along.</param>
internal sealed class JsonPatch(JsonObject document)
{
    /// <summary>The operations.</summary>
    public JsonArray Operations { get; } = [];

    /// <summary>The document with the operations so far.</summary>
    public T Read<T>() => KubeJson.Deserialize<T>(document.ToJsonString());

    /// <summary>Adds a member to the object at <paramref name="path"/>, unless it has one of that name.</summary>
    public void AddMember(string[] path, string name, JsonNode value)
    {
        if (Find(path, static () => new JsonObject())[name] is null)
            SetMember(path, name, value);
    }

    /// <summary>Sets a member of the object at <paramref name="path"/>, whether or not it has one of that name.</summary>
    public void SetMember(string[] path, string name, JsonNode value)
    {
        Find(path, static () => new JsonObject())[name] = value.DeepClone();
        Append([.. path, name], value);
    }

    /// <summary>Adds an item to the list at <paramref name="path"/>: at <paramref name="index"/>, or else at the end.</summary>
    public void AddItem(string[] path, object item, int? index = null)
    {
        var value = JsonNode.Parse(KubeJson.Serialize(item))!;
        var list = Find(path, static () => new JsonArray()).AsArray();
        list.Insert(index ?? list.Count, value.DeepClone());
        Append([.. path, index?.ToString(CultureInfo.InvariantCulture) ?? "-"], value);
    }

    /// <summary>Replaces the value at <paramref name="path"/>, which must be there.</summary>
    public void Replace(string[] path, JsonNode value)
    {
        var parent = Find(path[..^1], static () => new JsonObject());
        if (parent is JsonArray list)
            list[int.Parse(path[^1], CultureInfo.InvariantCulture)] = value.DeepClone();
        else
            parent[path[^1]] = value.DeepClone();
        Append(path, value, "replace");
    }

    /// <summary>The node at the path; the last one is made by <paramref name="create"/>, those before it are objects or items that exist.</summary>
    private JsonNode Find(string[] path, Func<JsonNode> create)
    {
        JsonNode node = document;
        for (var i = 0; i < path.Length; i++)
        {
            if (node is JsonArray list)
            {
                node = list[int.Parse(path[i])]!;
                continue;
            }

            var parent = node.AsObject();
            if (parent[path[i]] is { } next)
            {
                node = next;
                continue;
            }

            node = i == path.Length - 1 ? create() : new JsonObject();
            parent[path[i]] = node;
            Append(path[..(i + 1)], node);
        }

        return node;
    }

    // RFC 6901 section 3.
    private void Append(IEnumerable<string> path, JsonNode value, string operation = "add") => Operations.Add((JsonNode)new JsonObject
    {
        ["op"] = operation,
        ["path"] = string.Concat(path.Select(p => "/" + p.Replace("~", "~0", StringComparison.Ordinal).Replace("/", "~1", StringComparison.Ordinal))),
        ["value"] = value.DeepClone(),
    });
}
