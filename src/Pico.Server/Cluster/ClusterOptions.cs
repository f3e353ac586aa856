using Pico.Model;

namespace Pico.Server.Cluster;

/// <summary>
/// The cluster options, described in <see cref="ClusterDefinitions"/>. Without <see cref="Join"/> and <see cref="Discovery"/>, the node runs alone
/// until others join it.
/// </summary>
public sealed class ClusterOptions
{
    /// <summary><c>cluster.bind-addr</c>. Empty: nowhere, and the node stays alone.</summary>
    public string BindAddress { get; set; } = ":8002";

    /// <summary><c>cluster.advertise-addr</c>.</summary>
    public string AdvertiseAddress { get; set; } = "";

    /// <summary><c>cluster.join</c>.</summary>
    public IReadOnlyList<string> Join { get; set; } = [];

    /// <summary><c>cluster.join-timeout</c>.</summary>
    public TimeSpan JoinTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary><c>cluster.key</c>. It comes before those of <see cref="KeyFiles"/>.</summary>
    public string Key { get; set; } = "";

    /// <summary><c>cluster.key-files</c>.</summary>
    public IReadOnlyList<string> KeyFiles { get; set; } = [];

    /// <summary><c>cluster.zone</c>.</summary>
    public string Zone { get; set; } = "";

    /// <summary>Discovers nodes in addition to <see cref="Join"/>; null for none. The caller keeps ownership.</summary>
    public INodeDiscovery? Discovery { get; set; }

    /// <summary>True if the node is told where others are: it cannot start without its port then.</summary>
    internal bool ExpectsOthers => Join.Count > 0 || Discovery is not null;

    /// <summary>True if others can join the node.</summary>
    internal bool IsOpen => ExpectsOthers || BindAddress.Length > 0;

    /// <summary>True if the node has a gossip key.</summary>
    internal bool HasKey => Key.Length > 0 || KeyFiles.Count > 0;
}
