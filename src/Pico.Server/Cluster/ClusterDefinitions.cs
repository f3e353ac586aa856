using Pico.Core;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Server.Cluster;

/// <summary>The options of the cluster.</summary>
internal static class ClusterDefinitions
{
    // What HELLO and the gossip have room for.
    private const int MaxZoneBytes = 128;

    public static OptionSet<ClusterOptions> All { get; } = new OptionSet<ClusterOptions>()
        .Add(
            "cluster.join",
            OptionTypes.List(OptionTypes.MatchingInForce(
                "host[:port]", "a hostname or IP address, with an optional port", t => DialAddress.TryParse(t, out _))), o => o.Join, (o, v) => o.Join = v,
            "Addresses or DNS names of servers to join; may include this server. All addresses are tried repeatedly. The default port comes from "
            + "cluster.bind-addr. Set this option on every server.")
        .Add(
            "cluster.join-timeout", OptionTypes.Duration(TimeSpan.Zero), o => o.JoinTimeout, (o, v) => o.JoinTimeout = v,
            "How long to wait for peers before becoming ready; discovery continues afterward. The server stays unready if it finds a peer "
            + "that it cannot join (wrong key, for example).")
        .Add(
            "cluster.bind-addr", OptionTypes.OptionalAddress, o => o.BindAddress, (o, v) => o.BindAddress = v,
            "Gossip address (UDP and TCP), for servers only. If the port is taken, a server without cluster.join or cluster.kubernetes runs alone.")
        .Add(
            "cluster.advertise-addr",
            OptionTypes.MatchingInForce(
                "address[:port]", "an IP address that other servers can reach, with an optional port (IPv6 in brackets if a port follows)",
                AdvertiseOption.IsValid), o => o.AdvertiseAddress, (o, v) => o.AdvertiseAddress = v,
            "Address advertised to other servers.", defaultText: "the bound address, or else the local address used to reach the first peer")
        .Add(
            "cluster.key", OptionTypes.AnyText, o => o.Key, (o, v) => o.Key = v,
            "Shared key that encrypts and authenticates gossip: 32 bytes in base64 (openssl rand -base64 32). Without a key, only this host, the "
            + "addresses in cluster.join and discovered pods can join. So can private networks, if no port requires credentials.", secret: true)
        .Add(
            "cluster.key-files", OptionTypes.List(OptionTypes.ExistingFile), o => o.KeyFiles, (o, v) => o.KeyFiles = v,
            "Files with one gossip key per line. Reloaded on change. The first key encrypts and all keys decrypt, which allows rotation.")
        .Add(
            "cluster.zone", OptionTypes.ShortText("text", MaxZoneBytes), o => o.Zone, (o, v) => o.Zone = v,
            "This server's availability zone. Requests stay in their zone if possible.");
}
