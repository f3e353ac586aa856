using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using k8s.Models;
using Pico.Kubernetes.Resources.Client;
using Pico.Options.Types;

namespace Pico.Kubernetes.Settings;

/// <summary>The peers of a NetworkPolicy, as an option's value and as Pico writes them.</summary>
public static class NetworkPeers
{
    /// <summary>A list of peers, as JSON or YAML.</summary>
    public static OptionType<IReadOnlyList<V1NetworkPolicyPeer>> OptionType { get; } = OptionTypes.Objects(
        "peers", """NetworkPolicy peers, such as [{"podSelector": {"matchLabels": {"app": "etl"}}}]""", Read, KubeJson.Serialize);

    /// <summary>Returns a peer that admits the same clients, and whose networks have no host bits. Kubernetes 1.36 refuses those.</summary>
    internal static V1NetworkPolicyPeer ClearHostBits(V1NetworkPolicyPeer peer) => peer is not { IpBlock: { } block } ? peer : new()
    {
        IpBlock = new() { Cidr = ClearHostBits(block.Cidr), Except = block.Except?.Select(ClearHostBits).ToList() },
        NamespaceSelector = peer.NamespaceSelector,
        PodSelector = peer.PodSelector,
    };

    // Any other oddity is left to the API server. .NET reads some, such as a leading zero, as another network than Kubernetes does.
    private static string ClearHostBits(string cidr)
    {
        if (!IPNetwork.TryParse(cidr, out var network))
            return cidr;
        var written = cidr.Split('/')[0];
        var address = IPAddress.Parse(written);
        var isPlain = address.AddressFamily == AddressFamily.InterNetwork ? $"{address}" == written : !address.IsIPv4MappedToIPv6;
        return isPlain && !address.Equals(network.BaseAddress) ? $"{network}" : cidr;
    }

    private static V1NetworkPolicyPeer? Read(JsonElement written, ICollection<string> problems)
    {
        var peer = KubeJson.Deserialize<V1NetworkPolicyPeer>(written);
        // Detect keys that deserialization dropped. A misspelt key would leave an empty selector, which admits everybody.
        if (CountValues(written) != CountValues(JsonElement.Parse(KubeJson.Serialize(peer))))
            problems.Add($"{written.GetRawText()} has a key that is not valid in a NetworkPolicy peer");
        else if (peer.IpBlock is null == (peer.NamespaceSelector is null && peer.PodSelector is null))
            problems.Add("a peer needs either ipBlock, or at least one of namespaceSelector and podSelector");
        else if (peer.IpBlock is { } block && !IPNetwork.TryParse(block.Cidr, out _))
            problems.Add($"ipBlock.cidr is \"{block.Cidr}\": expected a CIDR range such as 10.0.0.0/8");
        return peer;
    }

    private static int CountValues(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => 1 + value.EnumerateObject().Sum(member => CountValues(member.Value)),
        JsonValueKind.Array => 1 + value.EnumerateArray().Sum(CountValues),
        JsonValueKind.Null => 0,
        _ => 1,
    };
}
