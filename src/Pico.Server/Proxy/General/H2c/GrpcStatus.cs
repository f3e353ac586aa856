using Microsoft.AspNetCore.Http;
using Pico.Server.Errors;
using Pico.Server.Proxy.Errors;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// Ends an interrupted gRPC call as <c>UNAVAILABLE</c>. Clients report a stream reset as <c>INTERNAL</c>, which they do not retry.
/// Before the response has begun, they map HTTP 502, 503 and 504 to <c>UNAVAILABLE</c> themselves.
/// </summary>
internal static class GrpcStatus
{
    private const string MediaType = "application/grpc";
    private const string StatusField = "grpc-status";
    private const string Unavailable = "14";

    /// <summary>True for gRPC's content types. False for gRPC-Web, whose status is part of the body.</summary>
    public static bool IsGrpc(ReadOnlySpan<char> contentType) =>
        contentType.StartsWith(MediaType, StringComparison.OrdinalIgnoreCase) && contentType[MediaType.Length..] is [] or ['+' or ';', ..];

    /// <summary>Adds the status to a gRPC response that has begun. Returns false for any other response, which the caller must not end normally.</summary>
    /// <remarks>Each message begins with its length, so a client never accepts one that was cut.</remarks>
    public static bool TrySetUnavailable(HttpResponse response, ProxyError error)
    {
        // HTTP/2 forbids a body that is shorter than its Content-Length.
        var canEndEarly = response is { HasStarted: true, ContentLength: null } && response.SupportsTrailers();
        if (!canEndEarly || !IsGrpc(response.ContentType) || response.Headers.ContainsKey(StatusField))
            return false;
        var cause = error == ProxyError.UpstreamUnreachable ? "The connection to the service was lost" : ProblemTexts.Title(error);
        response.AppendTrailer(StatusField, Unavailable);
        response.AppendTrailer("grpc-message", $"{ProxyErrors.Code(error)}: {cause}");
        return true;
    }
}
