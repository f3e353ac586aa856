using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Server.Limits;

/// <summary>The options that bound what clients and agents may use.</summary>
internal static class LimitDefinitions
{
    /// <summary>A rate in requests per second; more is no limit.</summary>
    private const int MaxRate = 1_000_000;

    public static OptionSet<ProxyLimits> OfProxy { get; } = new OptionSet<ProxyLimits>()
        .Add(
            "proxy.max-connections-per-client", OptionTypes.Number(0, int.MaxValue), o => o.ConnectionsPerClient, (o, v) => o.ConnectionsPerClient = v,
            "Maximum connections per client address (per /64 for IPv6). Trusted proxies are exempt. Excess connections get 429. 0: no limit.")
        .Add(
            "proxy.max-requests-per-endpoint", OptionTypes.Number(0, int.MaxValue), o => o.RequestsPerEndpoint, (o, v) => o.RequestsPerEndpoint = v,
            "Maximum concurrent requests, WebSockets and TCP streams per endpoint. Excess requests get 503. 0: no limit.")
        .Add(
            "proxy.max-requests-per-client", OptionTypes.Number(0, int.MaxValue), o => o.RequestsPerClient, (o, v) => o.RequestsPerClient = v,
            "Maximum concurrent requests, WebSockets and TCP streams per client IP. An untrusted proxy counts as one client. "
            + "Excess requests get 429. 0: no limit.")
        .Add(
            "proxy.max-rate-per-endpoint", OptionTypes.Number(0, MaxRate), o => o.RatePerEndpoint, (o, v) => o.RatePerEndpoint = v,
            "Maximum requests per second (and burst) per endpoint. Excess requests get 429. 0: no limit.")
        .Add(
            "proxy.max-rate-per-client", OptionTypes.Number(0, MaxRate), o => o.RatePerClient, (o, v) => o.RatePerClient = v,
            "Maximum requests per second (and burst) per client address. Excess requests get 429. 0: no limit.")
        .Add(
            "proxy.max-request-body-size", OptionTypes.Size(0, long.MaxValue), o => o.RequestBodySize, (o, v) => o.RequestBodySize = v,
            "Maximum request body size, except on upgraded connections. Larger bodies get 413. 0: no limit.");

    public static OptionSet<UpstreamLimits> OfUpstream { get; } = new OptionSet<UpstreamLimits>()
        .Add(
            "upstream.max-tunnels-per-token", OptionTypes.Number(0, int.MaxValue), o => o.TunnelsPerToken, (o, v) => o.TunnelsPerToken = v,
            "Maximum tunnels per token (identified by iss and jti, otherwise iss and sub). ServiceAccounts count by pod. 0: no limit.")
        .Add(
            "upstream.max-endpoints-per-tunnel", OptionTypes.Number(0, int.MaxValue), o => o.EndpointsPerTunnel, (o, v) => o.EndpointsPerTunnel = v,
            "Maximum endpoints per tunnel. Excess registrations are refused; the tunnel stays open. 0: no limit.")
        .Add(
            "upstream.max-streams-per-tunnel", OptionTypes.Number(0, int.MaxValue), o => o.StreamsPerTunnel, (o, v) => o.StreamsPerTunnel = v,
            "Maximum streams per tunnel. Excess streams use another tunnel or get 503. 0: no limit.")
        .Add(
            "upstream.max-connections", OptionTypes.Number(0, int.MaxValue), o => o.Connections, (o, v) => o.Connections = v,
            "Maximum connections to the upstream port, including handshakes. Excess connections are closed. 0: no limit.")
        .Add(
            "upstream.max-handshakes-per-client", OptionTypes.Number(0, int.MaxValue), o => o.HandshakesPerClient, (o, v) => o.HandshakesPerClient = v,
            "Maximum unfinished tunnel handshakes per address (per /64 for IPv6). Excess connections are closed. 0: no limit.")
        .Add(
            "upstream.handshake-timeout", OptionTypes.Duration(TimeSpan.Zero, TimeSpan.FromHours(1), zero: "no limit"), o => o.HandshakeTimeout, (o, v) => o.HandshakeTimeout = v,
            "Timeout for establishing a tunnel: TLS, request, token and handshake.");
}
