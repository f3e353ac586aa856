using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Server.Auth;
using Pico.Server.Limits;
using Pico.Server.Tls;
using Pico.Tunnel.NetworkPaths;

namespace Pico.Server.Upstreams;

/// <summary>The options of the upstream port.</summary>
internal static class UpstreamDefinitions
{
    public static OptionSet<UpstreamOptions> All { get; } = new OptionSet<UpstreamOptions>()
        .Add(
            "upstream.bind-addr", OptionTypes.Address, o => o.BindAddress, (o, v) => o.BindAddress = v,
            "Address that agents connect to. Expose it only to agents.")
        .Add(
            "upstream.trusted-proxies", OptionTypes.List(OptionTypes.Network), o => o.TrustedProxies, (o, v) => o.TrustedProxies = v,
            "Networks trusted to report agent addresses (X-Forwarded-For or Forwarded).")
        .Add(
            "upstream.proxy-protocol", OptionTypes.Switch, o => o.ProxyProtocol, (o, v) => o.ProxyProtocol = v,
            "Require a PROXY protocol header (v1 or v2) from upstream.trusted-proxies, which must be set.")
        .Add(
            "upstream.max-tunnels", OptionTypes.Number(0, int.MaxValue), o => o.MaxTunnels, (o, v) => o.MaxTunnels = v,
            "Maximum tunnels. Further agents must try another server. 0: no limit.")
        .Add(
            "upstream.resume-timeout", OptionTypes.Duration(TimeSpan.Zero, TimeSpan.FromHours(1)), o => o.ResumeTimeout, (o, v) => o.ResumeTimeout = v,
            "How long a tunnel keeps its streams while the agent reconnects, after a timeout or a mass disconnect. 0 disables resuming.")
        .Add(
            "upstream.min-resume-timeout", OptionTypes.Duration(TimeSpan.FromSeconds(1), TimeSpan.FromHours(1)),
            o => o.MinResumeTimeout, (o, v) => o.MinResumeTimeout = v,
            "Minimum resume timeout, used when only one connection closes; capped at resume-timeout. Clients wait this long if an agent crashes.")
        .Add(
            "upstream.congestion-control", OptionTypes.Matching("name", CongestionControl.Allowed, CongestionControl.IsValid),
            o => o.CongestionControl, (o, v) => o.CongestionControl = v,
            "TCP congestion control for tunnels, if the kernel permits. 'system' uses the kernel's default.")
        .Include(LimitDefinitions.OfUpstream, o => o.Limits)
        .Include(
            AnonymousRule.Define<UpstreamOptions>(
                "upstream", "connect agents", o => o.AllowUnauthenticatedFrom, (o, v) => o.AllowUnauthenticatedFrom = v),
            o => o)
        .Include(TlsDefinitions.Of("upstream.tls"), o => o.Tls)
        .Include(TokenAuthDefinitions.Of("upstream.auth", "agents"), o => o.Auth)
        .Include(TokenAuthDefinitions.OfCustomers, o => o.Auth)
        .Include(IssuerDefinitions.All, o => o);
}
