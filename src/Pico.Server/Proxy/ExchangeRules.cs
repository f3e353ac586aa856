using System.Text;
using Microsoft.AspNetCore.Http;
using Pico.Server.Errors;
using Pico.Server.Upstreams.Restarts;
using HttpMethod = Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http.HttpMethod;

namespace Pico.Server.Proxy;

/// <summary>What holds for requests and responses whichever path they take.</summary>
internal static class ExchangeRules
{
    /// <summary>
    /// How much of a body is taken at once. More would only fill the client's pipe beyond what it holds back at, and so the memory of a node whose
    /// clients do not read. Only the lean path's responses go in larger pieces, which saves writes.
    /// </summary>
    public const int MaxPiece = 64 * 1024;

    private const string EventStream = "text/event-stream";

    /// <summary>The fields that HTTP proxies add to a request.</summary>
    public static string[] SignsOfAProxy { get; } = ["X-Forwarded-For", "X-Forwarded-Proto", "Forwarded"];

    /// <summary>True if doing it twice is the same as doing it once (RFC 9110 9.2.2).</summary>
    public static bool IsIdempotent(HttpMethod method) =>
        method is HttpMethod.Get or HttpMethod.Head or HttpMethod.Put or HttpMethod.Delete or HttpMethod.Options or HttpMethod.Trace;

    /// <inheritdoc cref="IsIdempotent(HttpMethod)"/>
    public static bool IsIdempotent(string method) => method is "GET" or "HEAD" or "PUT" or "DELETE" or "OPTIONS" or "TRACE";

    /// <summary>True if a GET with this Accept is that of an <c>EventSource</c>. It gets a stream of its own, by which the agent knows that it has no end.</summary>
    public static bool AsksForEvents(ReadOnlySpan<byte> accept) => Ascii.EqualsIgnoreCase(accept, EventStream);

    /// <inheritdoc cref="AsksForEvents(ReadOnlySpan{byte})"/>
    public static bool AsksForEvents(HttpRequest request) =>
        HttpMethods.IsGet(request.Method) && EventStream.Equals(request.Headers.Accept, StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// True if an event stream request gets a closed connection instead of this error. Browsers reconnect after a network error but not after a 502.
    /// Not for requests through an HTTP proxy, which would return 502 anyway and mark this node as failing.
    /// </summary>
    public static bool IsHiddenFromEvents(ProxyError error) => RestartWait.Helps(error);
}
