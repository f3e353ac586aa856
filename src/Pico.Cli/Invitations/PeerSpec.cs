using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Pico.Cli.Invitations;

/// <summary>The short form of a NetworkPolicy's peer: <c>shop</c>, <c>shop/app=etl+tier=batch</c> or <c>10.0.0.0/8</c>.</summary>
internal static partial class PeerSpec
{
    /// <summary>Describes the valid forms, for messages.</summary>
    public const string Rule = "a namespace such as shop, pods in it such as shop/app=etl+tier=batch, or a network such as 10.0.0.0/8";

    /// <summary>Stands for no list of peers: the Service admits those of the chart's <c>networkPolicy.remoteFrom</c>, or every pod.</summary>
    public const string Everyone = "*";

    /// <summary>The record schema's limits on peers per entry and labels per peer.</summary>
    public const int MaxPeers = 64, MaxLabels = 32;

    /// <summary>Returns the peer's JSON for a record; null unless <paramref name="text"/> follows <see cref="Rule"/>.</summary>
    public static JsonObject? Parse(string text)
    {
        if (IPNetwork.TryParse(text, out var network))
            return $"{network}".Equals(text, StringComparison.OrdinalIgnoreCase) ? new() { ["ipBlock"] = new JsonObject { ["cidr"] = $"{network}" } } : null;
        var parts = text.Split('/', 2);
        if (!Namespace().IsMatch(parts[0]))
            return null;
        var peer = new JsonObject { ["namespaceSelector"] = Selector(new() { ["kubernetes.io/metadata.name"] = parts[0] }) };
        if (parts.Length == 1)
            return peer;

        var labels = new JsonObject();
        foreach (var label in parts[1].Split('+').Select(each => Label().Match(each)))
        {
            if (!label.Success || labels.Count == MaxLabels || !labels.TryAdd(label.Groups["key"].Value, label.Groups["value"].Value))
                return null;
        }

        peer["podSelector"] = Selector(labels);
        return peer;
    }

    /// <summary>Returns a NetworkPolicy <paramref name="peer"/> in short form, such as <c>shop/app=etl</c>, or as JSON if it has no short form.</summary>
    public static string Format(JsonNode? peer)
    {
        var pods = Find(peer, "podSelector", "matchLabels") is JsonObject labels ? "/" + string.Join('+', labels.Select(l => $"{l.Key}={l.Value}")) : "";
        var text = $"{Find(peer, "ipBlock", "cidr") ?? Find(peer, "namespaceSelector", "matchLabels", "kubernetes.io/metadata.name")}{pods}";
        return Parse(text) is { } same && JsonNode.DeepEquals(same, peer) ? text : peer?.ToJsonString() ?? "null";
    }

    private static JsonNode? Find(JsonNode? node, params string[] path) => path.Aggregate(node, (parent, key) => (parent as JsonObject)?[key]);

    private static JsonObject Selector(JsonObject labels) => new() { ["matchLabels"] = labels };

    [GeneratedRegex(@"^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?\z")]
    private static partial Regex Namespace();

    [GeneratedRegex(
        @"^(?<key>([a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?)"
        + @"=(?<value>([A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?)?)\z")]
    private static partial Regex Label();
}
