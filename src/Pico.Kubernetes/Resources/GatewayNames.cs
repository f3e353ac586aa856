namespace Pico.Kubernetes.Resources;

/// <summary>Names the agent Deployment and the ServiceAccount of a PicoEndpoint with a <c>serviceRef</c>.</summary>
internal static class GatewayNames
{
    /// <summary>What the name of every agent Deployment begins with.</summary>
    public const string Prefix = "pico-agent-";

    private const int MaxName = 63;

    /// <summary>The name of both. Long ones are cut and told apart by a hash.</summary>
    public static string NameFor(string endpointName)
    {
        var name = Prefix + endpointName.Replace('.', '-');
        return name.Length <= MaxName && !endpointName.Contains('.', StringComparison.Ordinal)
            ? name
            : $"{name[..Math.Min(name.Length, MaxName - 9)]}-{Hashing.Hash(endpointName)[..8]}";
    }
}
