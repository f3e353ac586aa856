using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Wire;
using HttpMethod = Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http.HttpMethod;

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
    public static bool Has(HttpContext context, RequestHead head)
    {
        if (!IsTargetGood(context, head) || HasRefusedHeader(head))
            return true;
        if (!head.Has(KnownHeader.TransferEncoding))
            return false;
        return !head.IsHttp11
            || head.Has(OverriddenLength)
            || context.Request.Headers.TransferEncoding is not [{ } only]
            || !only.AsSpan().Trim(" \t").Equals("chunked", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>False if something could split the head for an HTTP/1.1 service: HTTP/2 carries such values, HTTP/1.1 would read them as lines.</summary>
    public static bool FitsHttp1(RequestHead head)
    {
        var bytes = head.Bytes;
        foreach (ref readonly var field in head.Fields)
        {
            if (!HttpChars.IsField(field.Name(bytes), field.Value(bytes)))
                return false;
        }

        return HttpChars.IsToken(head.MethodName) && (head.Method != HttpMethod.Connect || head.IsUpgrade);
    }

    // CONNECT is a target only where it opens a stream by HTTP/2 (RFC 8441).
    private static bool IsTargetGood(HttpContext context, RequestHead head)
    {
        var isPlainConnect = head.Method == HttpMethod.Connect && context.Features.Get<IHttpExtendedConnectFeature>() is not { IsExtendedConnect: true };
        return !isPlainConnect && head.HasValidTarget && head.HasValidHost;
    }

    // The service is not known yet, and no refusal depends on it.
    private static bool HasRefusedHeader(RequestHead head)
    {
        var protocols = new RequestProtocols(head.IsHttp2, IsHttp2Service: false);
        foreach (ref readonly var field in head.Fields)
        {
            if (RequestHeaderRule.Decide(field.Known, name: default, isNamed: false, protocols, head.Expectation) == HeaderAction.Refuse)
                return true;
        }

        return false;
    }
}
