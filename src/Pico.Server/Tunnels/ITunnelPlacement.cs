namespace Pico.Server.Tunnels;

/// <summary>Whether this node is a good place for a tunnel that another node has asked to move.</summary>
internal interface ITunnelPlacement
{
    /// <summary>True unless this node has more tunnels than the mean of the cluster's.</summary>
    bool HasRoom { get; }

    /// <summary>Completes when this node first meets another. Until then it is the only place for a tunnel.</summary>
    Task WhenJoined { get; }
}
