using Pico.Gossip;
using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Server.Admin;
using Pico.Server.Cluster;
using Pico.Server.Proxy;
using Pico.Server.Upstreams;

namespace Pico.Server.Hosting;

/// <summary>Every option of a server, joined from those of its rooms: by them the command line reads, and <see cref="PicoServer"/> checks.</summary>
public static class ServerDefinitions
{
    /// <summary>The options of the ports and of the cluster.</summary>
    public static OptionSet<ServerOptions> Rooms { get; } = new OptionSet<ServerOptions>()
        .Include(ProxyDefinitions.All, o => o.Proxy)
        .Include(UpstreamDefinitions.All, o => o.Upstream)
        .Include(AdminDefinitions.All, o => o.Admin)
        .Include(ClusterDefinitions.All, o => o.Cluster);

    /// <summary>The options of the node itself, and the rules between all options.</summary>
    public static OptionSet<ServerOptions> Node { get; } = new OptionSet<ServerOptions>()
        .Add(
            "node-id", OptionTypes.ShortText("name", NodeLife.MaxNodeIdBytes), o => o.NodeId, (o, v) => o.NodeId = v,
            "The server's ID, unique in the cluster; in Kubernetes, the pod name.", defaultText: "the hostname and a random suffix")
        .Add(
            "own-hosts", OptionTypes.List(OptionTypes.Host), o => o.OwnHosts, (o, v) => o.OwnHosts = v,
            "Hostnames of the servers themselves. They name no endpoint, even under proxy.base-domain, and the admin port accepts them from loopback. "
            + "The chart's Services, and the names by which Docker, Podman and Lima reach their host, need no entry.")
        .Add(
            "grace-period", OptionTypes.Duration(TimeSpan.Zero), o => o.GracePeriod, (o, v) => o.GracePeriod = v,
            "Time for requests and streams to finish at shutdown.")
        .Add(
            "session-grace-period", OptionTypes.Duration(TimeSpan.Zero, TimeSpan.FromDays(1), zero: "no extended drain"),
            o => o.SessionGracePeriod, (o, v) => o.SessionGracePeriod = v,
            "Extended drain: how long a stopping server waits for active TCP connections, WebSockets and responses. The server accepts no new traffic, "
            + "closes connections idle for three minutes, and exits when none remain.")
        .Add(
            "drain-delay", OptionTypes.Duration(TimeSpan.Zero), o => o.DrainDelay, (o, v) => o.DrainDelay = v,
            "How long a stopping server accepts connections after /ready fails, giving load balancers time to notice (HAProxy's default checks need 6 s). "
            + "The delay can triple if clients keep arriving, and counts toward the grace period.")
        .Rules(ServerOptionsValidator.Validate);
}
