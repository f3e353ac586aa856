using System.Net;
using System.Text.Json.Nodes;

namespace Pico.ClusterTests.Fixtures;

/// <summary>For the tests that also run on a cluster with only IPv6 (<c>--filter-trait AlsoOn=IPv6</c>).</summary>
internal static class IPFamily
{
    public const string Trait = "AlsoOn";

    public const string IPv6 = "IPv6";

    /// <summary>A pod's, node's or Service's address with a port, as in a URL.</summary>
    public static string WithPort(JsonNode? address, int port) => new IPEndPoint(IPAddress.Parse($"{address}"), port).ToString();
}
