using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.General;

/// <summary>
/// What Kestrel repairs in the framing of an HTTP/1.1 request and the lean path refuses: a proxy before this one may have read it otherwise
/// (RFC 9112 6.1, 11.2), and a connection that was handed over must not be a way around that. And fields of HTTP/1.1's connections in HTTP/2.
/// </summary>
internal static class RequestDoubts
{
    /// <summary>Kestrel's name for a Content-Length that came beside a Transfer-Encoding.</summary>
    private const string OverriddenLength = "X-Content-Length";

    /// <summary>True if the request must be answered with 400 and its connection closed.</summary>
    public static bool Has(HttpRequest request)
    {
        var isHttp2 = HttpProtocol.IsHttp2(request.Protocol);
        if (!IsTargetGood(request, isHttp2) || HasRefusedHeader(request))
            return true;
        if (request.Headers.TransferEncoding is not { Count: > 0 } encoding)
            return false;
        return !HttpProtocol.IsHttp11(request.Protocol)
            || request.Headers.ContainsKey(OverriddenLength)
            || encoding is not [{ } only]
            || !only.AsSpan().Trim(" \t").Equals("chunked", StringComparison.OrdinalIgnoreCase);
    }

    // CONNECT is a target only where it opens a stream by HTTP/2 (RFC 8441).
    private static bool IsTargetGood(HttpRequest request, bool isHttp2)
    {
        if (HttpMethods.IsConnect(request.Method))
            return isHttp2 && request.HttpContext.Features.Get<IHttpExtendedConnectFeature>() is { IsExtendedConnect: true };
        return OriginTarget.TryGet(request.HttpContext, out _) && HostField.IsValid(Encoding.Latin1.GetBytes(request.Headers.Host.ToString()));
    }

    // The service is not known yet, and no refusal depends on it.
    private static bool HasRefusedHeader(HttpRequest request)
    {
        var rule = new ContextHeaders(request, isHttp2Service: false);
        foreach (var (name, _) in request.Headers)
        {
            if (rule.Decide(name, out _) == HeaderAction.Refuse)
                return true;
        }

        return false;
    }
}
