using System.Text;

namespace Pico.Server.Cluster.Routes;

/// <summary>The gossip's key for the <c>clients</c> of an endpoint's record. No endpoint ID begins with a dot.</summary>
internal static class ClientsKey
{
    private const string Prefix = ".clients.";

    private static readonly byte[] PrefixBytes = Encoding.UTF8.GetBytes(Prefix);

    /// <summary>The key for <paramref name="endpointId"/>.</summary>
    public static string Of(string endpointId) => Prefix + endpointId;

    /// <summary>The endpoint that <paramref name="key"/> is for; null if it is another kind of key.</summary>
    public static string? EndpointOf(ReadOnlySpan<byte> key) => key.StartsWith(PrefixBytes) ? Encoding.UTF8.GetString(key[PrefixBytes.Length..]) : null;
}
