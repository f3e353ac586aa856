namespace Pico.Server.Admin.Api;

/// <summary>One open connection of the client proxy, of <c>pico forward</c> or of a TCP port.</summary>
public sealed record ConnectionStatus
{
    /// <summary>The node that the client is connected to.</summary>
    public required string Node { get; init; }

    /// <summary>The connection's number at that node.</summary>
    public required long Number { get; init; }

    /// <summary>Where the client came in: <c>door</c>, <c>forward</c>, <c>port</c> or <c>passthrough</c>.</summary>
    public required string Entrance { get; init; }

    /// <summary>The client's address; empty if it is not known.</summary>
    public required string Client { get; init; }

    /// <summary>The subject of its token, shortened only if it has more than 512 characters; empty if there is none.</summary>
    public required string Subject { get; init; }

    /// <summary>The fingerprint by which <c>proxy.auth.revoked-file</c> can revoke the client's token; null without a token.</summary>
    public string? TokenFingerprint { get; init; }

    /// <summary>The endpoint.</summary>
    public required string Endpoint { get; init; }

    /// <summary>The customer whose record has the endpoint; null if none has.</summary>
    public string? Customer { get; init; }

    /// <summary>The host and port that the client has asked the node for, which can be any text; null if it has asked for none.</summary>
    public string? Destination { get; init; }

    /// <summary>The session ID, which stays the same when the session moves to another node; null if the connection is not a session.</summary>
    public string? Session { get; init; }

    /// <summary>When it reached the endpoint.</summary>
    public required DateTimeOffset OpenedAt { get; init; }

    /// <summary>Payload from the client.</summary>
    public required long BytesIn { get; init; }

    /// <summary>Payload to the client.</summary>
    public required long BytesOut { get; init; }
}
