using System.Net;
using Pico.Core;
using Pico.Options.Definitions;
using Pico.Server.Auth;
using Pico.Server.Auth.Issuers;
using Pico.Server.Cluster;
using Pico.Server.Proxy.Ports;
using Pico.Server.Tls;

namespace Pico.Server.Hosting;

/// <summary>
/// Checks every option of a server, and gives all errors at once: each value by its definition (<see cref="ServerDefinitions"/>), and here what several must be like together. It opens no
/// socket, and reads no file but those of TLS.
/// </summary>
public static class ServerOptionsValidator
{
    /// <summary>What is wrong with <paramref name="options"/>; empty if nothing is.</summary>
    public static IReadOnlyList<OptionError> Validate(ServerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        var errors = new List<OptionError>();
        var (proxy, upstream) = (options.Proxy, options.Upstream);

        CheckAddresses(options, errors);
        errors.AddRange(PortRules.Check(proxy.Ports, "proxy.ports", proxy));
        TlsRules.Check(proxy.Tls, "proxy.tls", errors);
        TlsRules.Check(upstream.Tls, "upstream.tls", errors);
        TlsRules.Check(options.Admin.Tls, "admin.tls", errors);
        TokenAuthRules.Check(proxy.Auth, "proxy.auth", errors);
        if (proxy.Auth.IsEnabled && proxy.TlsPassthroughBindAddress.Length > 0 && !proxy.AllowUnauthenticatedTlsPassthrough)
        {
            errors.Add(new(
                "proxy.tls-passthrough-bind-addr", proxy.TlsPassthroughBindAddress,
                "an empty value when proxy.auth is set, because passthrough clients cannot send a token. To allow them anyway, "
                + "set proxy.allow-unauthenticated-tls-passthrough"));
        }

        TokenAuthRules.Check(upstream.Auth, "upstream.auth", errors);
        IssuerRules.Check(upstream.Issuers, "upstream.auth.issuers", errors);
        TokenAuthRules.Check(options.Admin.Auth, "admin.auth", errors);
        CheckClientAudience(options, errors);
        TokenAuthRules.CheckProvider(proxy.Auth, "proxy.auth", errors);
        TokenAuthRules.CheckProvider(upstream.Auth, "upstream.auth", errors);
        TokenAuthRules.CheckProvider(options.Admin.Auth, "admin.auth", errors, readsEndpoints: false);
        CheckProxyProtocol("proxy", proxy.ProxyProtocol, proxy.TrustedProxies, errors);
        CheckProxyProtocol("upstream", upstream.ProxyProtocol, upstream.TrustedProxies, errors);
        CheckAgentsBehindBalancer(options, errors);
        if (proxy.ProxyProtocolFromHttpProxy && (!(proxy.ProxyProtocol || proxy.PortsFile.Length > 0 || proxy.Ports.Any(p => p.ProxyProtocol)) || proxy.TrustedProxies.Count == 0))
        {
            errors.Add(new(
                "proxy.proxy-protocol-from-http-proxy", "true",
                "'false', unless both proxy.proxy-protocol and proxy.trusted-proxies are set to identify the proxy"));
        }

        ClusterRules.Check(options.Cluster, errors);

        // One that is named already is not named again.
        var named = errors.Select(e => e.Key).ToHashSet();
        errors.AddRange(ServerDefinitions.Rooms.Check(options).Concat(ServerDefinitions.Node.Check(options)).Where(e => !named.Contains(e.Key)));
        return errors;
    }

    private static void CheckProxyProtocol(string port, bool isOn, IReadOnlyList<string> trusted, List<OptionError> errors)
    {
        if (isOn && trusted.Count == 0)
        {
            errors.Add(new(
                $"{port}.proxy-protocol", "true",
                $"'false', unless {port}.trusted-proxies lists your load balancers; otherwise anyone could name any address"));
        }
    }

    // The clients' TCP load balancer usually serves the agents too. Without the header, it lends its private address to every stranger.
    private static void CheckAgentsBehindBalancer(ServerOptions options, List<OptionError> errors)
    {
        var upstream = options.Upstream;
        var needsCredential = upstream.Auth.IsEnabled || upstream.Issuers.Count > 0 || upstream.Tls.EffectiveClientAuth == TlsClientAuth.Require;
        var isDecided = needsCredential || upstream.ProxyProtocol || upstream.AllowUnauthenticatedFrom.Count > 0;
        if (options.Proxy is { ProxyProtocol: true, TrustedProxies.Count: > 0 } && !isDecided)
        {
            errors.Add(new(
                "proxy.proxy-protocol", "true",
                "a credential for agents to go with this option (upstream.auth.public-key-files or similar), or upstream.proxy-protocol; "
                + "otherwise anyone could register endpoints through the load balancer, with its private address. "
                + "If it does not forward to the upstream port, list your agents' networks in upstream.allow-unauthenticated-from"));
        }
    }

    // Only the audience tells a client's token from an agent's or the controller's. The verifier ignores a slash at its end.
    private static void CheckClientAudience(ServerOptions options, List<OptionError> errors)
    {
        var (audience, upstream) = (options.Proxy.ClientAudience, options.Upstream);
        string[] others =
        [
            options.Proxy.Auth.Audience, upstream.Auth.Audience, options.Admin.Auth.Audience, AuthSettings.ControllerAudience,
            .. upstream.Issuers.Select(issuer => issuer.Tokens.Audience),
        ];
        if (audience.Length > 0 && others.Any(other => other.TrimEnd('/') == audience.TrimEnd('/')))
        {
            errors.Add(new(
                "proxy.client-audience", audience, "a unique audience (this audience is already used by other clients, agents, operators or the controller)"));
        }
    }

    private static void CheckAddresses(ServerOptions options, List<OptionError> errors)
    {
        (string Key, string Value)[] addresses =
        [
            ("proxy.bind-addr", options.Proxy.BindAddress),
            ("upstream.bind-addr", options.Upstream.BindAddress),
            ("admin.bind-addr", options.Admin.BindAddress),
            ("proxy.tls-passthrough-bind-addr", options.Proxy.TlsPassthroughBindAddress),
            ("cluster.bind-addr", options.Cluster.ExpectsOthers ? options.Cluster.BindAddress : ""),
        ];
        var taken = new Dictionary<IPEndPoint, string>();
        foreach (var (key, value) in addresses)
        {
            if (value.Length == 0 && (key == "proxy.tls-passthrough-bind-addr" || !options.Cluster.ExpectsOthers && key == "cluster.bind-addr"))
                continue;
            if (!BindAddress.TryParse(value, out var address))
                errors.Add(new(key, value, BindAddress.Rule));
            else if (address.EndPoint.Port != 0 && !taken.TryAdd(address.EndPoint, key))
                errors.Add(new(key, value, $"a unique address ({taken[address.EndPoint]} already uses this address)"));
        }

        foreach (var port in options.Proxy.Ports)
        {
            if (BindAddress.TryParse(port.Listen, out var address) && taken.TryGetValue(address.EndPoint, out var key))
                errors.Add(new("proxy.ports", PortSpecs.Format(port), $"a unique address ({key} already uses this address)"));
        }
    }
}
