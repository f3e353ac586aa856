using System.Globalization;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Relaying;

/// <summary>Why Pico has ended a TCP connection that its client and its service still wanted. The numbers are those of the wire.</summary>
public enum CutCause
{
    /// <summary>The connection's agent has stopped, or the agent's tunnel was lost.</summary>
    AgentLost = 0,

    /// <summary>A node on the connection's path was lost or became unreachable.</summary>
    NodeLost = 1,

    /// <summary>A node on the path shut down before the connection finished.</summary>
    NodeStopped = 2,

    /// <summary>The connection's access was withdrawn.</summary>
    Withdrawn = 3,
}

/// <summary>
/// Reports cut connections to a node, for its metrics. The sender has no lasting metrics, being a forwarder or an exiting node.
/// The notice travels as an OPEN that every node refuses (docs/contributing/protocol.md, section 8).
/// </summary>
/// <param name="EndpointId">Where the connections led.</param>
/// <param name="Cause">Why they were cut.</param>
/// <param name="Count">How many they were.</param>
public readonly record struct CutNotice(string EndpointId, CutCause Cause, int Count)
{
    /// <summary>The reserved endpoint ID that marks an OPEN as a notice.</summary>
    public const string Address = ".cuts";

    /// <summary>The most connections that one notice counts.</summary>
    public const int MaxCount = 100_000;

    /// <summary>Reads what <see cref="ToOpen"/> has written; null if it is something else.</summary>
    public static CutNotice? Read(StreamOpen open)
    {
        ArgumentNullException.ThrowIfNull(open);
        if (open.Destination?.Split(' ') is not [var id, var cause, var count, ..] || !Protocol.EndpointId.TryNormalize(id, out var endpointId))
            return null;
        var notice = new CutNotice(endpointId, (CutCause)NumberOf(cause), NumberOf(count));
        return notice is { Cause: >= CutCause.AgentLost and <= CutCause.Withdrawn, Count: > 0 and <= MaxCount } ? notice : null;
    }

    /// <summary>Encodes the notice as an OPEN.</summary>
    public StreamOpen ToOpen() => new()
    {
        EndpointId = Address,
        Protocol = EndpointProtocol.Http,
        Destination = string.Create(CultureInfo.InvariantCulture, $"{EndpointId} {(int)Cause} {Count}"),
    };

    private static int NumberOf(string text) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : -1;
}
