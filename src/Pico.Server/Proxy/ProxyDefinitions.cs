using Pico.Core;
using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Server.Auth;
using Pico.Server.Auth.Claims;
using Pico.Server.Limits;
using Pico.Server.Observing.AccessLogs;
using Pico.Server.Proxy.Ports;
using Pico.Server.Tls;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Proxy;

/// <summary>The options of the proxy port.</summary>
internal static class ProxyDefinitions
{
    private const int MinHead = 1024;
    private const int MaxHead = 1024 * 1024;

    public static OptionSet<ProxyOptions> All { get; } = new OptionSet<ProxyOptions>()
        .Add(
            "proxy.bind-addr", OptionTypes.Address, o => o.BindAddress, (o, v) => o.BindAddress = v,
            "Address for HTTP/1.1, HTTP/2, WebSocket, gRPC and 'pico forward' clients. Setting proxy.auth also enables SOCKS5 and CONNECT. "
            + "Setting only proxy.client-audience enables CONNECT for ServiceAccounts.")
        .Add(
            "proxy.ports", OptionTypes.Map<PortOptions>("endpoint=address,…", PortSpecs.Rule, PortSpecs.Parse, PortSpecs.Format), o => o.Ports, (o, v) => o.Ports = v,
            "Dedicated ports, each for one TCP or HTTP endpoint. Settings: tls, alpn, proxy-protocol, tokens, open, protocol.")
        .Add(
            "proxy.ports-file", OptionTypes.ExistingFile, o => o.PortsFile, (o, v) => o.PortsFile = v,
            "YAML file in the proxy.ports format. Changes apply within 2 s.")
        .Add(
            "proxy.service-ports", OptionTypes.Matching("range", "a range of ports such as 20000-29999, or '' for none", text => text.Length == 0 || PortRange.TryParse(text, out _)),
            o => o.ServicePorts, (o, v) => o.ServicePorts = v,
            "Ports that remote PicoEndpoints in the servers' namespace may open. Requires permission to list and watch picoendpoints there.")
        .Add(
            "proxy.tls-passthrough-bind-addr", OptionTypes.OptionalAddress, o => o.TlsPassthroughBindAddress, (o, v) => o.TlsPassthroughBindAddress = v,
            "Address that routes TLS connections to TCP endpoints by SNI, without decrypting them. Disabled if unset.")
        .Add(
            "proxy.allow-unauthenticated-tls-passthrough", OptionTypes.Switch,
            o => o.AllowUnauthenticatedTlsPassthrough, (o, v) => o.AllowUnauthenticatedTlsPassthrough = v,
            "Allow TLS passthrough even if proxy.auth is set. Anyone who can reach that port can reach TCP endpoints without a token.")
        .Add(
            "proxy.base-domain", OptionTypes.List(OptionTypes.MatchingInForce("domain", "a domain name such as example.com", IsDomain)),
            o => o.BaseDomains, (o, v) => o.BaseDomains = v,
            "Domains under which the host ID.DOMAIN names endpoint ID, and reaches no other without a token. At any other host, x-pico-endpoint selects "
            + "the endpoint. If unset, HTTP uses 'localhost', and TLS passthrough accepts any domain.")
        .Add(
            "proxy.trusted-proxies", OptionTypes.List(OptionTypes.Network), o => o.TrustedProxies, (o, v) => o.TrustedProxies = v,
            "Networks whose X-Forwarded-* and Forwarded headers are trusted and passed on. From other senders, these headers are replaced.")
        .Add(
            "proxy.proxy-protocol", OptionTypes.Switch, o => o.ProxyProtocol, (o, v) => o.ProxyProtocol = v,
            "Require a PROXY protocol header (v1 or v2) from proxy.trusted-proxies, which must be set.")
        .Add(
            "proxy.proxy-protocol-from-http-proxy", OptionTypes.Switch, o => o.ProxyProtocolFromHttpProxy, (o, v) => o.ProxyProtocolFromHttpProxy = v,
            "Also trust X-Forwarded-* and Forwarded from trusted proxies that send the PROXY protocol. Enable only if they are HTTP proxies.")
        .Add(
            "proxy.connect-timeout", OptionTypes.Duration(TimeSpan.Zero, zero: "no limit"), o => o.ConnectTimeout, (o, v) => o.ConnectTimeout = v,
            "Total timeout for opening a stream to the service. If an upstream is silent for a third of this time, another is tried in parallel.")
        .Add(
            "proxy.restart-wait", OptionTypes.Duration(TimeSpan.Zero, TimeSpan.FromMinutes(5), zero: "no wait"), o => o.RestartWait, (o, v) => o.RestartWait = v,
            "How long a request waits for an endpoint that has just lost its last agent, or whose service refuses connections. "
            + "Once an outage lasts twice this long, requests fail immediately.")
        .Add(
            "proxy.request-head-timeout", OptionTypes.Duration(TimeSpan.Zero, zero: "no limit"), o => o.RequestHeadTimeout, (o, v) => o.RequestHeadTimeout = v,
            "Timeout for receiving request headers.")
        .Add(
            "proxy.response-head-timeout", OptionTypes.Duration(TimeSpan.Zero, zero: "no limit"), o => o.ResponseHeadTimeout, (o, v) => o.ResponseHeadTimeout = v,
            "Timeout for the service's response headers. Paused while the request body is flowing.")
        .Add(
            "proxy.idle-timeout", OptionTypes.Duration(TimeSpan.Zero, zero: "no limit"), o => o.IdleTimeout, (o, v) => o.IdleTimeout = v,
            "Abort a request if no body data flows either way for this long. Excludes upgraded connections.")
        .Add(
            "proxy.keep-alive-timeout", OptionTypes.Duration(TimeSpan.Zero, zero: "no limit"), o => o.KeepAliveTimeout, (o, v) => o.KeepAliveTimeout = v,
            "Idle timeout between a client's requests. Set it above your load balancer's idle timeout.")
        .Add(
            "proxy.stream-idle-timeout", OptionTypes.Duration(TimeSpan.Zero, zero: "no limit"), o => o.StreamIdleTimeout, (o, v) => o.StreamIdleTimeout = v,
            "Idle timeout for upgraded (WebSocket) and TCP streams.")
        .Add(
            "proxy.max-request-head-size", OptionTypes.Size(MinHead, MaxHead), o => o.MaxRequestHeadSize, (o, v) => o.MaxRequestHeadSize = (int)v,
            "Maximum size of the request line and headers.")
        .Add(
            "proxy.max-response-head-size", OptionTypes.Size(MinHead, MaxHead), o => o.MaxResponseHeadSize, (o, v) => o.MaxResponseHeadSize = (int)v,
            "Maximum size of the response headers.")
        .Add(
            "proxy.max-connections", OptionTypes.Number(0, int.MaxValue), o => o.MaxConnections, (o, v) => o.MaxConnections = v,
            "Maximum client connections. Excess connections get 503 (overloaded). 0: no limit. The file descriptor limit (ulimit -n) always applies.")
        .Include(
            AnonymousRule.Define<ProxyOptions>(
                "proxy", "use 'pico forward' and dedicated ports", o => o.AllowUnauthenticatedFrom, (o, v) => o.AllowUnauthenticatedFrom = v),
            o => o)
        .Include(TlsDefinitions.Of("proxy.tls"), o => o.Tls)
        .Include(TokenAuthDefinitions.Of("proxy.auth", "clients"), o => o.Auth)
        .Add(
            "proxy.client-audience", OptionTypes.AnyText, o => o.ClientAudience, (o, v) => o.ClientAudience = v,
            "Token audience that this cluster's ServiceAccounts must use for CONNECT or 'pico forward'. The PicoEndpoint, PicoCustomer or "
            + "PicoWorkloadCluster must list the account in 'clients'. Works without proxy.auth. Disabled if unset.")
        .Add(
            "proxy.open-endpoints",
            OptionTypes.List(OptionTypes.MatchingInForce("endpoint", "an endpoint ID, or a prefix such as status-*", text => EndpointPatterns.TryParse([text], out _, out _))),
            o => o.OpenEndpoints, (o, v) => o.OpenEndpoints = v,
            "Endpoints exempt from proxy.auth, unless they set access=token.")
        .Add(
            "proxy.allow-preflights", OptionTypes.Switch, o => o.AllowPreflights, (o, v) => o.AllowPreflights = v,
            "Let CORS preflight requests bypass proxy.auth if the endpoint sets access=preflight, even on ports that require tokens.")
        .Add(
            "proxy.send-subject", OptionTypes.Switch, o => o.SendSubject, (o, v) => o.SendSubject = v,
            "Send each TCP client's token subject to the agent's connection log. Subjects may contain personal data.")
        .Include(AccessLogDefinitions.All, o => o.AccessLog)
        .Include(LimitDefinitions.OfProxy, o => o.Limits);

    private static bool IsDomain(string text)
    {
        var name = text.Trim('.');
        return name.Length == 0 || (name.Length <= 253 && name.Split('.').All(label => EndpointId.IsValid(label)));
    }
}
