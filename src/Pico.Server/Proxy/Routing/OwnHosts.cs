using Pico.Core;
using Pico.Core.Net;

namespace Pico.Server.Proxy.Routing;

/// <summary>The hostnames of the servers themselves: those in <c>own-hosts</c>, the chart's Services, and a container's names for its host.</summary>
internal sealed class OwnHosts
{
    private const string GossipSuffix = "-gossip";

    // Docker, Podman and Lima.
    private static readonly string[] ContainerHosts = ["host.docker.internal", "gateway.docker.internal", "host.containers.internal", "host.lima.internal"];

    private readonly HashSet<string> _names = new(ContainerHosts, StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _shortNames = new(StringComparer.OrdinalIgnoreCase); // SERVICE.NAMESPACE

    /// <param name="listed">The option <c>own-hosts</c>.</param>
    /// <param name="join">The option <c>cluster.join</c>, which the chart sets to <c>RELEASE-gossip.NAMESPACE.svc.DOMAIN</c>.</param>
    public OwnHosts(IEnumerable<string> listed, IEnumerable<string> join)
    {
        _names.UnionWith(listed.Select(static name => HostName.ToAscii(name).TrimEnd('.')));
        foreach (var target in join)
            AddServicesBeside(target);
    }

    /// <summary>True if <paramref name="host"/>, without a port or a trailing dot, is one of them. Allocates nothing.</summary>
    public bool Contains(ReadOnlySpan<char> host) =>
        _names.GetAlternateLookup<ReadOnlySpan<char>>().Contains(host) || _shortNames.GetAlternateLookup<ReadOnlySpan<char>>().Contains(host);

    /// <summary>
    /// True if it is one of them, and no stranger can serve a web page under it. That excludes <c>SERVICE.NAMESPACE</c>,
    /// which anyone can register if the namespace is named like a top-level domain, such as <c>dev</c>.
    /// </summary>
    public bool IsTrusted(string host) => _names.Contains(host);

    private void AddServicesBeside(string target)
    {
        if (!DialAddress.TryParse(target, out var address) || address.Host.TrimEnd('.').Split('.') is not [var gossip, var space, "svc", .. var domain])
            return;
        if (!gossip.EndsWith(GossipSuffix, StringComparison.Ordinal))
            return;
        foreach (var port in (string[])["proxy", "admin"])
        {
            var service = $"{gossip[..^GossipSuffix.Length]}-{port}";
            _shortNames.Add($"{service}.{space}");
            _names.UnionWith([service, $"{service}.{space}.svc", string.Join('.', [service, space, "svc", .. domain])]);
        }
    }
}
