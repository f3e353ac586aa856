using Pico.Tunnel.Protocol;

namespace Pico.Server.Errors;

/// <summary>
/// Why Pico has ended or refused a connection, where the client's answer does not tell. A client that is cut gets no answer, and a stranger
/// must not learn of a private endpoint or a suspension. The access log has the cause in the place of the <see cref="ProxyError"/>.
/// </summary>
internal enum EndCause : byte
{
    /// <summary>The <c>ProxyError</c> is the whole explanation.</summary>
    None,

    /// <summary>The client's token was revoked.</summary>
    TokenRevoked,

    /// <summary>The client's token has expired, and has the claim <c>pico.cutOff</c>.</summary>
    TokenCutOff,

    /// <summary>The endpoint's customer is suspended.</summary>
    CustomerSuspended,

    /// <summary>
    /// The customer's record, the endpoint's entry in it, the agent's credential or the endpoint's own listening port was removed.
    /// Or the endpoint's access rule now refuses the client.
    /// </summary>
    AccessWithdrawn,

    /// <summary>The endpoint is private, and the client has no token that lists its exact ID, without wildcards.</summary>
    EndpointPrivate,

    /// <summary>The node stops, and cannot wait for the connection any longer.</summary>
    NodeStopped,

    /// <summary>The service has reset a TCP or upgraded connection that was open, or its tunnel is lost.</summary>
    UpstreamReset,

    /// <summary>The session goes on over another leg. That is no error.</summary>
    Moved,

    /// <summary>A leg ended because the tunnel's node, or the link to it, was lost. The session may resume on another leg.</summary>
    NodeLost,

    /// <summary>The service has not read a request's body, and other requests needed the HTTP/2 window or the memory that it held.</summary>
    UploadStalled,
}

/// <summary>What each <see cref="EndCause"/> is called in the access log, and between nodes.</summary>
internal static class EndCauses
{
    /// <summary>The value of the access log's field <c>error</c>.</summary>
    public static string Code(EndCause cause) => cause switch
    {
        EndCause.TokenRevoked => "token_revoked",
        EndCause.TokenCutOff => "token_cut_off",
        EndCause.CustomerSuspended => "customer_suspended",
        EndCause.AccessWithdrawn => "access_withdrawn",
        EndCause.EndpointPrivate => "endpoint_private",
        EndCause.NodeStopped => "node_stopped",
        EndCause.UpstreamReset => "upstream_reset",
        EndCause.Moved => "moved",
        EndCause.NodeLost => "node_lost",
        EndCause.UploadStalled => "upload_stalled",
        _ => throw new ArgumentOutOfRangeException(nameof(cause), cause, null),
    };

    /// <summary>Maps a reset code to its cause. The tunnel's node reports withdrawals to the client's node with these codes.</summary>
    public static EndCause Of(StreamError error) => error switch
    {
        StreamError.CustomerSuspended => EndCause.CustomerSuspended,
        StreamError.AccessWithdrawn => EndCause.AccessWithdrawn,
        _ => EndCause.None,
    };

    /// <summary>The code with which a stream is reset when its permission is withdrawn.</summary>
    public static StreamError ToStreamError(EndCause cause) =>
        cause == EndCause.CustomerSuspended ? StreamError.CustomerSuspended : StreamError.AccessWithdrawn;
}
