using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Pico.Server.Errors;
using Pico.Server.Proxy.Errors;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// Ends a refused or interrupted gRPC call as <c>UNAVAILABLE</c>. Clients report a stream reset as <c>INTERNAL</c>, which they do not retry.
/// Headers that do not end the stream commit a call, so that its retry policy no longer applies (gRFC A6).
/// </summary>
internal static class GrpcStatus
{
    private const string MediaType = "application/grpc";
    private const string StatusField = "grpc-status";
    private const string MessageField = "grpc-message";
    private const string Unavailable = "14";

    /// <summary>How long a call that has its status waits for the client to end its side. A load balancer has passed the status on by then.</summary>
    private static readonly TimeSpan ResetDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>True for gRPC's content types. False for gRPC-Web, whose status is part of the body.</summary>
    public static bool IsGrpc(ReadOnlySpan<char> contentType) =>
        contentType.StartsWith(MediaType, StringComparison.OrdinalIgnoreCase) && contentType[MediaType.Length..] is [] or ['+' or ';', ..];

    /// <summary>True for a gRPC call over HTTP/2.</summary>
    public static bool IsCall(HttpRequest request) => HttpProtocol.IsHttp2(request.Protocol) && IsGrpc(request.ContentType);

    /// <summary>True for the HTTP statuses that gRPC's clients map to <c>UNAVAILABLE</c>.</summary>
    public static bool MeansUnavailable(int status) => status is 429 or 502 or 503 or 504;

    /// <summary>Ends a response that has not begun with a single HEADERS frame, gRPC's Trailers-Only form. It keeps its HTTP status and headers.</summary>
    public static Task RefuseAsync(HttpResponse response, string message)
    {
        response.ContentType = MediaType;
        response.Headers[StatusField] = Unavailable;
        response.Headers[MessageField] = Encode(message);
        return response.CompleteAsync();
    }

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
        response.AppendTrailer(MessageField, $"{ProxyErrors.Code(error)}: {cause}");
        return true;
    }

    /// <summary>True for an HTTP/2 request whose client is still sending.</summary>
    public static bool IsUnfinished(HttpContext context) => !context.Request.CheckTrailersAvailable() && !context.RequestAborted.IsCancellationRequested;

    /// <summary>Ends the response at once, and then discards the rest of the request for at most <see cref="ResetDelay"/>. Never throws.</summary>
    /// <returns>True if the client has neither ended nor reset its request meanwhile.</returns>
    /// <remarks>
    /// Kestrel resets a stream whose request outlasts its handler.
    /// If that reset arrives together with the status, HAProxy drops the status and cancels the call.
    /// </remarks>
    public static async Task<bool> DelayResetAsync(HttpContext context, TimeProvider time)
    {
        using var deadline = new CancellationTokenSource(ResetDelay, time);
        await DiscardAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return deadline.IsCancellationRequested;

        async Task DiscardAsync()
        {
            await context.Response.CompleteAsync();
            await context.Request.Body.CopyToAsync(Stream.Null, deadline.Token);
        }
    }

    // gRPC percent-encodes a message's UTF-8, except for printable ASCII.
    private static string Encode(string message)
    {
        var encoded = new StringBuilder(message.Length);
        foreach (var octet in Encoding.UTF8.GetBytes(message))
        {
            if (octet is >= (byte)' ' and <= (byte)'~' and not (byte)'%')
                encoded.Append((char)octet);
            else
                encoded.Append(CultureInfo.InvariantCulture, $"%{octet:X2}");
        }

        return encoded.ToString();
    }
}
