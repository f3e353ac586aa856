namespace Pico.Server.Cluster;

/// <summary>From where other servers may join, besides the addresses of <c>cluster.join</c>, discovered pods and members.</summary>
internal enum JoinScope
{
    /// <summary>From everywhere: the gossip key decides.</summary>
    Everybody,

    /// <summary>From networks that the internet does not reach.</summary>
    PrivateNetworks,

    /// <summary>From this machine.</summary>
    ThisMachine,
}
