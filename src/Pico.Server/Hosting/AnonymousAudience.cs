using System.Net;
using Pico.Server.Auth;
using Pico.Server.Tls;

namespace Pico.Server.Hosting;

/// <summary>Describes whom the proxy, upstream and admin ports admit without a credential, for the log line that says that they are open.</summary>
internal sealed class AnonymousAudience(ServerOptions options, AuthGates gates)
{
    private const string Anywhere = "anywhere";
    private const string ThisHost = "this host";

    /// <summary>Completes "it admits", for ports that are bound to these addresses.</summary>
    public string Describe(IPEndPoint proxy, IPEndPoint upstream, IPEndPoint admin)
    {
        string?[] ofPorts = [DescribeClients(proxy), DescribeAgents(upstream), DescribeOperators(admin)];
        var admitted = string.Join("; ", ofPorts.OfType<string>());
        return admitted.Length > 0 ? admitted : "nobody";
    }

    private static bool NeedsCertificate(TlsOptions tls) => tls.EffectiveClientAuth == TlsClientAuth.Require;

    private static string DescribeOrigin(IPEndPoint bound, AnonymousRule rule)
    {
        if (IPAddress.IsLoopback(bound.Address))
            return ThisHost;
        if (rule.AdmitsAll)
            return Anywhere;
        return rule.AddsNetworks ? $"private networks and {rule.Option}" : "private networks";
    }

    private string? DescribeClients(IPEndPoint bound)
    {
        if (NeedsCertificate(options.Proxy.Tls))
            return null;
        if (gates.Proxy.IsEnabled)
            return gates.OpenEndpoints is null ? null : "clients of proxy.open-endpoints";
        var origin = DescribeOrigin(bound, gates.AnonymousClients);
        return origin is Anywhere or ThisHost ? $"clients from {origin}" : $"HTTP clients from {Anywhere}; TCP clients from {origin}";
    }

    private string? DescribeAgents(IPEndPoint bound) =>
        gates.Upstream.IsEnabled || NeedsCertificate(options.Upstream.Tls) ? null : $"agents from {DescribeOrigin(bound, gates.AnonymousAgents)}";

    private string? DescribeOperators(IPEndPoint bound)
    {
        if (gates.Admin.IsEnabled || NeedsCertificate(options.Admin.Tls))
            return null;
        var origin = DescribeOrigin(bound, gates.AnonymousOperators);
        return options.Admin.ControllerAccount.Length > 0 ? $"admin requests from {ThisHost}; scrapes from {origin}" : $"admin requests from {origin}";
    }
}
