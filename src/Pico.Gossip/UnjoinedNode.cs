using System.Net;

namespace Pico.Gossip;

/// <summary>A join target that answers by TCP, although this node has not joined it.</summary>
/// <param name="Address">Where it was asked.</param>
/// <param name="Obstacle">What its answer shows.</param>
public sealed record UnjoinedNode(IPEndPoint Address, JoinObstacle Obstacle);

/// <summary>What keeps two nodes from understanding each other.</summary>
public enum JoinObstacle
{
    /// <summary>Their keys fit.</summary>
    None,

    /// <summary>The other has a key, and one of the two does not have the key that the other seals with.</summary>
    OtherKey,

    /// <summary>Only this node has a key.</summary>
    NoKey,
}
