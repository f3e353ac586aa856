using System.Buffers;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Pico.Server.Observing;
using Pico.Server.Observing.Tracing;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.General.Upgrades;
using Pico.Server.Proxy.Rewriting;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.General.Http1Client;

/// <summary>
/// Writes a parsed request as the head of an HTTP/1.1 request:
/// <code>
///   GET /a%2Fb?c HTTP/1.1           the target as it came
///   Host: …                         as it came (HTTP/2: :authority), or the endpoint's
///   Connection, Upgrade, TE         only what is meant for the next hop
///   other fields                    as they came, one line each; cookie crumbs joined (RFC 9113 8.2.3)
///   X-Forwarded-…, Forwarded        the trail
///   Content-Length | Transfer-Encoding
/// </code>
/// </summary>
internal static class ContextHeadWriter
{
    /// <summary>
    /// Writes the head; false if something in it cannot be said in HTTP/1.1: then nothing of it may be sent. If <paramref name="watch"/> traces the request, room is
    /// left for the service's <c>traceparent</c>, at <paramref name="parentAt"/>; else that is 0.
    /// </summary>
    public static bool TryWrite(
        ArrayBufferWriter<byte> output, HttpContext context, RequestFraming framing, UpgradeRequest? upgrade, RequestWatch? watch, out int parentAt)
    {
        parentAt = 0;
        var headers = context.Request.Headers;
        var host = headers.Host.ToString();
        var rewrite = context.Features.Get<HeadRewrite>();
        if (!TryWriteRequestLine(output, context, upgrade) || !output.TryWriteField("Host", rewrite?.Host ?? host))
            return false;

        var rule = new ContextHeaders(context.Request, isHttp2Service: false, watch);
        WriteHopFields(output, rule.TakesTrailers, upgrade);
        var trail = new ForwardedTrail(context.Features.GetRequiredFeature<ForwardedHop>());
        foreach (var (name, values) in headers)
        {
            if (!TryWriteField(output, name, values, rule, trail))
                return false;
        }

        trail.WriteTo(output, Encoding.Latin1.GetBytes(host), rewrite is { ForwardsOnlyAddress: true });
        WriteFraming(output, framing, context.Request.ContentLength);
        if (watch is { ReplacesParent: true })
        {
            output.TryWriteName(TraceParent.HeaderName);
            parentAt = output.WrittenCount;
            output.Advance(output.GetSpan(TraceParent.Length)[..TraceParent.Length].Length);
            output.EndLine();
        }

        return output.EndLine();
    }

    private static bool TryWriteRequestLine(ArrayBufferWriter<byte> output, HttpContext context, UpgradeRequest? upgrade)
    {
        var method = upgrade is { IsExtendedConnect: true } ? HttpMethods.Get : context.Request.Method;
        if (method.Length == 0 || !OriginTarget.TryGet(context, out var target) || (HttpMethods.IsConnect(method) && upgrade is null))
            return false;

        var span = output.GetSpan(method.Length);
        var length = Encoding.Latin1.GetBytes(method, span);
        if (!HttpChars.IsToken(span[..length]))
            return false;

        output.Advance(length);
        output.Write(" "u8);
        Encoding.Latin1.GetBytes(target, output);
        output.Write(" HTTP/1.1\r\n"u8);
        return true;
    }

    private static void WriteHopFields(ArrayBufferWriter<byte> output, bool takesTrailers, UpgradeRequest? upgrade)
    {
        if (upgrade is not null)
            upgrade.WriteFields(output, takesTrailers);
        else if (takesTrailers)
            output.Write("TE: trailers\r\nConnection: TE\r\n"u8);
    }

    private static bool TryWriteField(ArrayBufferWriter<byte> output, string name, StringValues values, in ContextHeaders rule, ForwardedTrail trail)
    {
        var action = rule.Decide(name, out var header);
        if (action == HeaderAction.Refuse)
            return false;
        if (action == HeaderAction.Drop || header is KnownHeader.Host or KnownHeader.ContentLength) // these two have their own places
            return true;
        if (name.Equals("Cookie", StringComparison.OrdinalIgnoreCase))
            return output.TryWriteField(name, string.Join("; ", values.ToArray()));

        foreach (var value in values)
        {
            var isTaken = action == HeaderAction.PassIfTrusted && trail.TryTake(name, value ?? "");
            if (!isTaken && !output.TryWriteField(name, value ?? ""))
                return false;
        }

        return true;
    }

    private static void WriteFraming(ArrayBufferWriter<byte> output, RequestFraming framing, long? length)
    {
        switch (framing)
        {
            case RequestFraming.Empty:
                output.Write("Content-Length: 0\r\n"u8);
                break;
            case RequestFraming.Length:
                output.Write("Content-Length: "u8);
                Encoding.ASCII.GetBytes(length.GetValueOrDefault().ToString(), output);
                output.EndLine();
                break;
            case RequestFraming.Chunked:
                output.Write("Transfer-Encoding: chunked\r\n"u8);
                break;
        }
    }
}
