using System.Net;
using Microsoft.AspNetCore.Http.Features;

namespace Pico.AspNetCore.Requests;

/// <summary>
/// Sets a request's client address and scheme from the node's forwarding headers. This happens per request, because a stream carries many clients' requests.
/// <c>Host</c> already has the client's value. <c>X-Forwarded-Host</c> is left to the application, because a load balancer may pass it on from the client.
/// </summary>
internal static class ForwardedFields
{
    private const string For = "X-Forwarded-For";
    private const string Proto = "X-Forwarded-Proto";
    private const string Forwarded = "Forwarded";

    public static void Apply(IHttpRequestFeature request, IHttpConnectionFeature connection)
    {
        var headers = request.Headers;
        if (headers[For].ToString() is not { Length: > 0 } addresses)
        {
            // If a trusted proxy has sent only Forwarded (RFC 7239), the node appends only to that header.
            var elements = headers[Forwarded].ToString();
            connection.RemoteIpAddress = ParseAddress(FindParameter(elements.AsSpan(elements.LastIndexOf(',') + 1), "for="));
            ApplyScheme(request, FindParameter(elements, "proto="));
            return;
        }

        // The node wrote only the last entry. Consume it as the forwarded headers middleware would, and leave the other entries to that middleware.
        var comma = addresses.LastIndexOf(',');
        connection.RemoteIpAddress = ParseAddress(addresses.AsSpan(comma + 1).Trim());
        if (comma < 0)
            headers.Remove(For);
        else
            headers[For] = addresses[..comma];

        // The node writes its own scheme, or keeps a trusted proxy's header. Either way, the first value is the client's scheme.
        var schemes = headers[Proto].ToString().AsSpan();
        ApplyScheme(request, schemes.IndexOf(',') is >= 0 and var end ? schemes[..end].Trim() : schemes);
    }

    private static void ApplyScheme(IHttpRequestFeature request, ReadOnlySpan<char> scheme)
    {
        // Some balancers write wss for a WebSocket.
        if (scheme.Equals("https", StringComparison.OrdinalIgnoreCase) || scheme.Equals("wss", StringComparison.OrdinalIgnoreCase))
            request.Scheme = Uri.UriSchemeHttps;
    }

    // An unknown address must not be null: the forwarded headers middleware trusts such a peer, and applications take it for a local one.
    private static IPAddress ParseAddress(ReadOnlySpan<char> text) => IPAddress.TryParse(text, out var address) ? address : IPAddress.None;

    private static ReadOnlySpan<char> FindParameter(ReadOnlySpan<char> elements, string prefix)
    {
        foreach (var range in elements.SplitAny(";,"))
        {
            var parameter = elements[range].Trim();
            if (parameter.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))
                return parameter[prefix.Length..].Trim('"');
        }

        return default;
    }
}
