using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.General;

/// <summary>What a service is asked for: path and query as they came, without the scheme and authority of an absolute target (RFC 9112 3.2).</summary>
internal static class OriginTarget
{
    /// <summary>Makes the authority of an absolute target the request's Host, whatever that was (RFC 9112 3.2.2).</summary>
    public static void ReplaceHost(HttpRequest request)
    {
        var target = request.HttpContext.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (target.StartsWith('/') || HttpProtocol.IsHttp2(request.Protocol) || !Ascii.IsValid(target))
            return;
        if (RequestTarget.TryParse(Encoding.ASCII.GetBytes(target), HttpMethods.IsOptions(request.Method), out var parsed) && parsed.IsAbsolute)
            request.Headers.Host = Encoding.ASCII.GetString(parsed.Authority);
    }

    /// <summary>True if the target, which <see cref="TryGet"/> has accepted, is an absolute URL.</summary>
    public static bool IsAbsolute(HttpContext context) => context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget is not (['/', ..] or "*");

    /// <summary>True if an absolute target, or a request of HTTP/2, has the scheme <c>http</c>.</summary>
    public static bool IsPlainHttp(HttpContext context) => HttpProtocol.IsHttp2(context.Request.Protocol)
        ? context.Request.Scheme.Equals("http", StringComparison.OrdinalIgnoreCase)
        : context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.StartsWith("http://", StringComparison.OrdinalIgnoreCase);

    /// <summary>Gives it, or false for a target that no service could be asked for.</summary>
    public static bool TryGet(HttpContext context, out string target)
    {
        target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        var isOptions = HttpMethods.IsOptions(context.Request.Method);
        // Each character stands for one byte, since Kestrel reads heads as Latin-1.
        if (!RequestTarget.TryParse(Encoding.Latin1.GetBytes(target), isOptions, out var parsed))
            return false;
        if (parsed.IsAbsolute)
            target = parsed.Path.IsEmpty ? (isOptions ? "*" : "/") : (parsed.Path[0] == '/' ? "" : "/") + Encoding.Latin1.GetString(parsed.Path);
        return true;
    }

    /// <summary>Percent-encodes the bytes above 0x7F, which .NET's HTTP client refuses to send.</summary>
    public static string ToAscii(string target) =>
        Ascii.IsValid(target) ? target : string.Concat(target.Select(c => char.IsAscii(c) ? c.ToString() : Uri.HexEscape(c)));
}
