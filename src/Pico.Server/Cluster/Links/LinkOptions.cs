using Pico.Resilience;
using Pico.Server.Limits.Memory;
using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Streams;

namespace Pico.Server.Cluster.Links;

/// <summary>The bounds of peer links.</summary>
internal static class LinkOptions
{
    private const long MiB = 1024 * 1024;

    /// <summary>From a connection's first byte to both HELLOs, on either side.</summary>
    public static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>After this time, only sessions and requests without another upstream keep waiting for the handshake.</summary>
    public static readonly TimeSpan UsualHandshake = TimeSpan.FromMilliseconds(250);

    /// <summary>How long two nodes may take to learn each other's certificates by gossip and to dial again. Until then, a link may be refused.</summary>
    public static readonly TimeSpan JoinGracePeriod = TimeSpan.FromSeconds(10);

    /// <summary>How many connections to the gossip port may be in a handshake, or in an exchange of gossip; so many again wait in the system's queue.</summary>
    public const int MaxPending = 256;

    /// <summary>The maximum pending handshakes per address, so that one sender cannot lock out the others.</summary>
    public const int MaxPendingOfAddress = 32;

    /// <summary>The pauses between tries to dial a node; the longest is short, for gossip says soon whether the node is gone.</summary>
    public static readonly EndlessRetry Dialling = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(5));

    /// <summary>What the windows of all links may add up to, in both directions. It belongs to the process, as the heap does.</summary>
    public static ReceiveBudget Windows { get; } = new(Math.Min(MemoryPlan.OfProcess.LinkWindows, 1024 * MiB));

    /// <summary>
    /// A link carries the streams of many clients, so it may have more than a tunnel: streams by the hundred thousand, and windows that let a few slow
    /// ones stand still. It has a tunnel's patience: gossip steers new work away from a silent node, and only the link's end cuts connections.
    /// </summary>
    public static TunnelOptions Tunnel { get; } = TunnelOptions.Default with
    {
        MaxStreams = 200_000,
        MaxRegistrations = 0,
        SharedBudget = Windows,
        SilentAfter = Upstream.SilentAfter,
        HandshakeTimeout = HandshakeTimeout,
        KeepsReceiveBuffer = true, // there are as many links as other nodes, at the most
    };
}
