namespace Pico.Tunnel.Protocol;

/// <summary>The fields of HELLO by which a tunnel goes on over another connection (docs/contributing/protocol.md, section 7).</summary>
public sealed record Resumption
{
    /// <summary>The tunnel's number at its node.</summary>
    public required ulong Tunnel { get; init; }

    /// <summary>In a node's first HELLO: the longest time that it keeps a disconnected tunnel.</summary>
    public TimeSpan Timeout { get; init; }

    /// <summary>From an agent: the ID of the tunnel's node.</summary>
    public string Node { get; init; } = "";

    /// <summary>In both HELLOs of a resume: how many of the tunnel's bytes the sender has received.</summary>
    public long Received { get; init; }

    /// <summary>In the node's answer to a resume: the connection leads through another node.</summary>
    public bool IsRelayed { get; init; }

    /// <summary>Random, and known to the two ends only. It is not public, so that <see cref="ToString"/> leaves it out.</summary>
    internal UInt128 Secret { get; init; }
}
