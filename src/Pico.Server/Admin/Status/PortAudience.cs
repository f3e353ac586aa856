using System.Net;
using Pico.Core;
using Pico.Core.Endpoints;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Ports;
using Pico.Server.Tls;

namespace Pico.Server.Admin.Status;

/// <summary>Describes whom a dedicated port admits, so that neither the log nor the status calls a port open that resets public clients.</summary>
internal sealed class PortAudience(ClientAccess access, ProxyOptions options)
{
    /// <summary>The clients of <c>forward</c> that need no credential for <paramref name="endpointId"/>; null if their address does not matter.</summary>
    public string? DescribeForwarders(string endpointId) =>
        access.FindAnonymousRule(isOpenPort: false, endpointId, NeedsCertificates) is null ? null : $"admits {PrivateNetworks}";

    /// <summary>Completes "it admits" in a few words, for a port whose endpoint has <paramref name="rule"/>.</summary>
    public string Describe(PortOptions port, AccessRule rule)
    {
        if (rule.Networks is [])
            return "nobody";
        var addresses = DescribeAddresses(port, rule);
        if (port.Tokens || rule.NeedsToken)
            return $"{addresses}, with a token";
        return port.Tls && NeedsCertificates ? $"{addresses}, with a client certificate" : addresses;
    }

    /// <summary>As <see cref="Describe"/>, with the way to admit public addresses if the port refuses them by default.</summary>
    public string Explain(PortOptions port, AccessRule rule) =>
        DescribeAddresses(port, rule) == PrivateNetworks ? $"{Describe(port, rule)}; set 'open' on the port to admit everyone" : Describe(port, rule);

    private bool NeedsCertificates => options.Tls.EffectiveClientAuth == TlsClientAuth.Require;

    private string PrivateNetworks =>
        options.AllowUnauthenticatedFrom.Count == 0 ? "only private networks" : "only private networks and proxy.allow-unauthenticated-from";

    private string DescribeAddresses(PortOptions port, AccessRule rule)
    {
        var isLoopback = BindAddress.TryParse(port.Listen, out var address) && IPAddress.IsLoopback(address.EndPoint.Address);
        if (rule.Networks is { } networks)
            return $"only {string.Join(" and ", networks)}";
        if (isLoopback && !port.ProxyProtocol)
            return "only this host";
        return access.FindAnonymousRule(port.Open, port.EndpointId, port.Tls && NeedsCertificates) is null ? "anyone who reaches it" : PrivateNetworks;
    }
}
