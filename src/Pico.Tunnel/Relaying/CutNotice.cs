using System.Globalization;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Relaying;

/// <summary>Why Pico has ended a TCP connection that its client and its service still wanted. The numbers are those of the wire.</summary>
public enum CutCause
{
    /// <summary>Its agent has stopped, or its tunnel was lost.</summary>
    AgentLost = 0,

    /// <summary>A node on its way was lost, or the way to that node.</summary>
    NodeLost = 1,

    /// <summary>A node on its way has stopped, and could not wait for it.</summary>
    NodeStopped = 2,

    /// <summary>Its access was withdrawn.</summary>
    Withdrawn = 3,
}

/// <summary>
/// Tells a node of cuts that it is to count, because their witness has no metrics: a forwarder, or a node that is about to exit.
/// It is an OPEN that every node refuses (docs/protocol.md, section 8). Pure.
/// </summary>
/// <param name="EndpointId">Where the connections led.</param>
/// <param name="Cause">Why they were cut.</param>
/// <param name="Count">How many they were.</param>
public readonly record struct CutNotice(string EndpointId, CutCause Cause, int Count)
{
    /// <summary>What the OPEN names. No endpoint can have this ID.</summary>
    public const string Address = ".cuts";

    /// <summary>The most that one notice counts.</summary>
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

    /// <summary>The OPEN. It asks for HTTP, which an older node refuses a forwarder without counting or logging a connection.</summary>
    public StreamOpen ToOpen() => new()
    {
        EndpointId = Address,
        Protocol = EndpointProtocol.Http,
        Destination = string.Create(CultureInfo.InvariantCulture, $"{EndpointId} {(int)Cause} {Count}"),
    };

    private static int NumberOf(string text) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : -1;
}
