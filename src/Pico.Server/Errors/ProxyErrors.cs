namespace Pico.Server.Errors;

/// <summary>What each <see cref="ProxyError"/> looks like to a client (RFC 9457 problem details).</summary>
internal static class ProxyErrors
{
    /// <summary>The header that tells Pico's own errors from the service's.</summary>
    public const string HeaderName = "x-pico-error";

    /// <summary>
    /// True if a service's response may keep <see cref="HeaderName"/>. Only who has found a loop does: there the service is a Pico, and its client shall learn of it.
    /// </summary>
    public static bool IsKept(int status, ReadOnlySpan<byte> code) => status == 508 && code.SequenceEqual("loop_detected"u8);

    /// <summary>The HTTP status of <paramref name="error"/>.</summary>
    public static int Status(ProxyError error) => error switch
    {
        ProxyError.MissingEndpoint or ProxyError.InvalidEndpoint or ProxyError.BadRequest => 400,
        ProxyError.Unauthorized or ProxyError.TokenExpired => 401,
        ProxyError.EndpointNotPermitted or ProxyError.AddressNotPermitted or ProxyError.DestinationForbidden => 403,
        ProxyError.RequestTimeout => 408,
        ProxyError.BodyTooLarge => 413,
        ProxyError.HeadTooLarge => 431,
        ProxyError.ProtocolMismatch => 421,
        ProxyError.NoAvailableUpstreams or ProxyError.UpstreamUnreachable or ProxyError.UpstreamProtocolError or ProxyError.DestinationUnreachable => 502,
        ProxyError.RateLimited => 429,
        ProxyError.Overloaded => 503,
        ProxyError.UpstreamTimeout => 504,
        ProxyError.LoopDetected => 508,
        ProxyError.ClientGone => 499,
        _ => throw new ArgumentOutOfRangeException(nameof(error), error, null),
    };

    /// <summary>The value of <see cref="HeaderName"/>, also the label in metrics and logs.</summary>
    public static string Code(ProxyError error) => error switch
    {
        ProxyError.MissingEndpoint => "missing_endpoint",
        ProxyError.InvalidEndpoint => "invalid_endpoint",
        ProxyError.BadRequest => "bad_request",
        ProxyError.Unauthorized => "unauthorized",
        ProxyError.TokenExpired => "token_expired",
        ProxyError.EndpointNotPermitted => "endpoint_not_permitted",
        ProxyError.AddressNotPermitted => "address_not_permitted",
        ProxyError.RequestTimeout => "request_timeout",
        ProxyError.BodyTooLarge => "body_too_large",
        ProxyError.HeadTooLarge => "head_too_large",
        ProxyError.ProtocolMismatch => "protocol_mismatch",
        ProxyError.NoAvailableUpstreams => "no_available_upstreams",
        ProxyError.UpstreamUnreachable => "upstream_unreachable",
        ProxyError.UpstreamProtocolError => "upstream_protocol_error",
        ProxyError.UpstreamTimeout => "upstream_timeout",
        ProxyError.LoopDetected => "loop_detected",
        ProxyError.RateLimited => "rate_limited",
        ProxyError.Overloaded => "overloaded",
        ProxyError.DestinationForbidden => "destination_forbidden",
        ProxyError.DestinationUnreachable => "destination_unreachable",
        ProxyError.ClientGone => "client_gone",
        _ => throw new ArgumentOutOfRangeException(nameof(error), error, null),
    };
}
