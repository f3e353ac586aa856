using Pico.Core;

namespace Pico.Server.Proxy.Routing;

/// <summary>The DNS names of the chart's proxy Service. An endpoint whose ID equals their first label must not lock out the clients that use them.</summary>
/// <param name="Hosts">The names; empty outside the chart.</param>
internal sealed record ChartServices(IReadOnlyList<string> Hosts)
{
    private const string GossipSuffix = "-gossip";

    /// <summary>Derives them from <c>cluster.join</c>, which the chart sets to <c>RELEASE-gossip.NAMESPACE.svc.DOMAIN</c>.</summary>
    public static ChartServices Of(IEnumerable<string> join) => new([.. join.SelectMany(HostsBeside)]);

    private static string[] HostsBeside(string target)
    {
        if (!DialAddress.TryParse(target, out var address) || address.Host.TrimEnd('.').Split('.') is not [var service, var space, "svc", .. var domain])
            return [];
        if (!service.EndsWith(GossipSuffix, StringComparison.Ordinal))
            return [];
        var name = $"{service[..^GossipSuffix.Length]}-proxy.{space}";
        return [name, $"{name}.svc", string.Join('.', [name, "svc", .. domain])];
    }
}
