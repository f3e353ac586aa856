using System.Globalization;
using Pico.Server.Observing;
using Pico.Server.Observing.Tracing;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.General.Upgrades;
using Pico.Server.Proxy.Http1;
using Pico.Server.Proxy.Wire;
using HttpMethod = Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http.HttpMethod;

namespace Pico.Server.Proxy.Requests;

/// <summary>
/// Writes the head of a request to an HTTP/1.1 service. What passes, passes byte by byte and in its order. Kestrel has lost that order,
/// so in a copy of its headers, Host and the fields of the connection have fixed places:
/// <code>
///   from the client's bytes        from a copy
///   GET /a%2Fb?c HTTP/1.1          GET /a%2Fb?c HTTP/1.1
///                                  Host; Connection, Upgrade, TE
///   all fields                     the other fields
///   CDN-Loop; the trail            CDN-Loop; the trail
///   Connection, TE                 Content-Length or Transfer-Encoding
///   traceparent                    traceparent
/// </code>
/// </summary>
internal static class RequestHeadWriter
{
    private const int RoomForForwarded = 512;

    /// <summary>
    /// Begins <paramref name="output"/> with it. If <paramref name="watch"/> traces the request, room is left for the service's <c>traceparent</c>:
    /// where it begins is the result; else 0. <paramref name="upgrade"/> is only for a copy.
    /// </summary>
    public static int Write(
        HeadBuffer output, RequestHead head, AdmittedRequest request, ForwardedTrail trail, RequestWatch? watch, UpgradeRequest? upgrade = null)
    {
        output.Begin(head.Bytes.Length + RoomForForwarded);
        output.Write(upgrade is { IsExtendedConnect: true } ? "GET"u8 : head.MethodName);
        output.Write(" "u8);
        output.Write(head.OriginTarget);
        output.Write(" HTTP/1.1\r\n"u8);

        var isHostFirst = request.Rewrite?.Host is not null || head.IsCopy || head.LacksHost;
        if (request.Rewrite?.Host is { } ofEndpoint)
            output.WriteField("Host"u8, ofEndpoint);
        else if (isHostFirst)
            WriteHost(output, head);

        if (upgrade is not null)
            upgrade.WriteFields(output, head.TakesTrailers);
        else if (head.IsCopy && head.TakesTrailers)
            output.Write("TE: trailers\r\nConnection: TE\r\n"u8);

        trail.Reset();
        WriteFields(output, head, new HeaderFilter(head, request, trail, watch, isHttp2Service: false), isHostFirst);
        if (request.NeedsLoopMember)
            LoopCount.WriteLine(output, request.Endpoint!.EndpointId);
        trail.WriteTo(output, head.Host, request.Rewrite is { ForwardsOnlyAddress: true });
        if (head.IsCopy)
            WriteFraming(output, head);
        else
            WriteConnection(output, head);
        var parentAt = watch is { ReplacesParent: true } ? WriteParent(output) : 0;
        output.Write("\r\n"u8);
        return parentAt;
    }

    private static void WriteFields(HeadBuffer output, RequestHead head, in HeaderFilter filter, bool isHostFirst)
    {
        // Fields that pass follow each other as they came, so most heads are one or two copies.
        var bytes = head.Bytes;
        var runStart = -1;
        var runEnd = -1;
        foreach (ref readonly var field in head.Fields)
        {
            string? replacement = null;
            var passes = field.Known switch
            {
                KnownHeader.Host => !isHostFirst && !head.IsAbsolute,
                KnownHeader.ContentLength => !head.IsCopy,
                KnownHeader.Upgrade => !head.IsCopy && head.IsUpgrade,
                _ => filter.Passes(field, out replacement),
            };
            if (passes)
            {
                if (runStart < 0)
                    runStart = field.Start;
                runEnd = field.End(bytes);
                continue;
            }

            if (runStart >= 0)
                output.Write(bytes[runStart..runEnd]);
            runStart = -1;
            if (field.Known == KnownHeader.Host && !isHostFirst)
                WriteHost(output, head);
            else if (field.Known == KnownHeader.TransferEncoding && !head.IsCopy)
                WriteFraming(output, head);
            else
                output.WriteField(field.Name(bytes), replacement);
        }

        if (runStart >= 0)
            output.Write(bytes[runStart..runEnd]);
    }

    private static void WriteHost(HeadBuffer output, RequestHead head)
    {
        output.Write("Host: "u8);
        output.Write(head.Host);
        output.Write("\r\n"u8);
    }

    private static void WriteConnection(HeadBuffer output, RequestHead head)
    {
        if (head.IsUpgrade)
            output.Write(head.TakesTrailers ? "Connection: Upgrade, TE\r\nTE: trailers\r\n"u8 : "Connection: Upgrade\r\n"u8);
        else if (head.TakesTrailers)
            output.Write("Connection: TE\r\nTE: trailers\r\n"u8);
    }

    private static void WriteFraming(HeadBuffer output, RequestHead head)
    {
        // RFC 9110 8.6: a method that anticipates content is sent with a length, which HTTP/2 need not have.
        var hasLength = head.Has(KnownHeader.ContentLength) || head.Method is HttpMethod.Post or HttpMethod.Put or HttpMethod.Patch;
        if (head.Framing.Kind == BodyKind.Chunked)
            output.Write("Transfer-Encoding: chunked\r\n"u8);
        else if (hasLength && !head.IsUpgrade)
            output.WriteField("Content-Length"u8, head.Framing.Length.ToString(CultureInfo.InvariantCulture));
    }

    private static int WriteParent(HeadBuffer output)
    {
        output.Write("traceparent: "u8);
        var start = output.Written.Length;
        output.GetSpan(TraceParent.Length)[..TraceParent.Length].Fill((byte)'0');
        output.Advance(TraceParent.Length);
        output.Write("\r\n"u8);
        return start;
    }
}
