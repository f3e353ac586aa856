using Pico.Options;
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
            "cluster.join", OptionTypes.List(OptionTypes.MatchingInForce("host[:port]", "a name or an address, with a port or without", t => DialAddress.TryParse(t, out _))), o => o.Join, (o, v) => o.Join = v,
            "Nodes that are there already: addresses, or names of which all addresses are tried, again and again. The port is that of cluster.bind-addr where none is given. "
            + "This node may be among them. The first node needs none: it is alone until others join it.")
        .Add(
            "cluster.join-timeout", OptionTypes.Duration(TimeSpan.Zero), o => o.JoinTimeout, (o, v) => o.JoinTimeout = v,
            "A node that finds no other for this long is ready alone, and goes on looking. It stays not ready while it finds a node that it cannot join, as with a wrong key.")
        .Add(
            "cluster.bind-addr", OptionTypes.OptionalAddress, o => o.BindAddress, (o, v) => o.BindAddress = v,
            "Where other nodes reach this one, by UDP and TCP. For nodes only. A node without cluster.join and cluster.kubernetes starts also when the port is taken, and stays alone.")
        .Add(
            "cluster.advertise-addr", OptionTypes.MatchingInForce("address[:port]", "an IP address that other nodes reach, with a port or without (IPv6 in brackets if a port follows)", AdvertiseOption.IsValid), o => o.AdvertiseAddress, (o, v) => o.AdvertiseAddress = v,
            "The address that other nodes use for this one.", defaultText: "the bound one, else that of the way to the first node to join, or to the first that joins this one")
        .Add(
            "cluster.key", OptionTypes.AnyText, o => o.Key, (o, v) => o.Key = v,
            "A secret that all nodes share, 32 bytes in base64 (openssl rand -base64 32): encrypts and authenticates the gossip. Without any key whoever reaches the port can join; a node without cluster.join and cluster.kubernetes takes only nodes of private networks then, and only of its own machine if it asks for tokens.", secret: true)
        .Add(
            "cluster.key-files", OptionTypes.List(OptionTypes.ExistingFile), o => o.KeyFiles, (o, v) => o.KeyFiles = v,
            "Files with such keys, one a line; read again when they change. The first key of all encrypts, every one decrypts: so keys are exchanged without a gap.")
        .Add(
            "cluster.zone", OptionTypes.ShortText("text", MaxZoneBytes), o => o.Zone, (o, v) => o.Zone = v,
            "The availability zone of this node: requests stay within a zone while they can.");
}
