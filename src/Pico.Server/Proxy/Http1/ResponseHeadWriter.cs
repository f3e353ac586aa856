using System.Buffers;
using System.Buffers.Text;
using System.Text;
using Pico.Server.Errors;
using Pico.Server.Proxy.Rewriting;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Http1;

/// <summary>Writes a service's response head to the client: what passes, passes byte by byte and in its order.</summary>
internal static class ResponseHeadWriter
{
    /// <summary>
    /// Writes it to <paramref name="output"/>. <paramref name="chunked"/>: the body goes out in chunks. <paramref name="connection"/>: what to say in
    /// Connection; only the flags of the connection itself count. With <see cref="ConnectionOptions.Upgrade"/> the Upgrade field passes, if there is one.
    /// </summary>
    public static void Write(
        IBufferWriter<byte> output, in ResponseHead response, ReadOnlySpan<byte> head, ReadOnlySpan<HeaderField> fields, bool chunked, ConnectionOptions connection,
        HeadRewrite? rewrite = null, PicoVary? vary = null, bool isPrivate = false)
    {
        WriteStatusLine(output, response, head);

        var lastVary = vary is null ? -1 : FindLastVary(response, head, fields, ref vary);
        var runStart = -1;
        var runEnd = -1;
        var hasLength = false;
        var hasCacheControl = false;
        var hasUpgrade = response.Status == 101;
        foreach (ref readonly var field in fields)
        {
            var passes = Passes(field, response, head, fields, ref hasLength);
            if (isPrivate && passes && field.Known == KnownHeader.Other)
                passes = PassesIfPrivate(field.Name(head), ref hasCacheControl);
            var rewritten = passes ? rewrite?.FindResponseField(field.Name(head), field.Value(head)) : null;
            if (passes && rewritten is null && field.Start != lastVary)
            {
                if (runStart < 0)
                    runStart = field.Start;
                runEnd = field.End(head);
                continue;
            }

            if (runStart >= 0)
                output.Write(head[runStart..runEnd]);
            runStart = -1;
            if (field.Start == lastVary)
                WriteVary(output, field.Name(head), field.Value(head), vary!);
            else if (rewritten is not null)
                output.WriteField(field.Name(head), rewrite!.ToClient(rewritten, Encoding.Latin1.GetString(field.Value(head))));
            else if (field.Known == KnownHeader.TransferEncoding && chunked)
                output.Write("Transfer-Encoding: chunked\r\n"u8);
            else if (field.Known == KnownHeader.Upgrade && (connection & ConnectionOptions.Upgrade) != 0)
            {
                output.Write(head[field.Start..field.End(head)]);
                hasUpgrade = true;
            }
        }

        if (runStart >= 0)
            output.Write(head[runStart..runEnd]);
        if (vary is not null && lastVary < 0 && PicoVary.MayAddLine(response.Status))
            WriteVary(output, "Vary"u8, default, vary);
        if (isPrivate && (hasCacheControl || PrivateCaching.MayAddLine(response.Status)))
            WritePrivate(output, response, head, hasCacheControl ? fields : []);
        if (rewrite is not null)
            output.WriteField("Set-Cookie"u8, rewrite.NewCookie);
        var closes = (connection & ConnectionOptions.Close) != 0;
        output.Write(
            hasUpgrade && (connection & ConnectionOptions.Upgrade) != 0 ? (closes ? "Connection: close, Upgrade\r\n\r\n"u8 : "Connection: Upgrade\r\n\r\n"u8)
            : closes ? "Connection: close\r\n\r\n"u8
            : (connection & ConnectionOptions.KeepAlive) != 0 ? "Connection: keep-alive\r\n\r\n"u8
            : "\r\n"u8);
    }

    private static void WriteStatusLine(IBufferWriter<byte> output, in ResponseHead response, ReadOnlySpan<byte> head)
    {
        // The version is the proxy's own (RFC 9110 2.5), and the space after the status is not optional.
        var reason = response.Reason(head);
        var line = output.GetSpan(13 + reason.Length + 2);
        "HTTP/1.1 "u8.CopyTo(line);
        Utf8Formatter.TryFormat(response.Status, line[9..], out _);
        line[12] = (byte)' ';
        reason.CopyTo(line[13..]);
        "\r\n"u8.CopyTo(line[(13 + reason.Length)..]);
        output.Advance(13 + reason.Length + 2);
    }

    /// <summary>Reduces <paramref name="vary"/> to what the service has not listed. Returns the start of the line to extend, or -1.</summary>
    private static int FindLastVary(in ResponseHead response, ReadOnlySpan<byte> head, ReadOnlySpan<HeaderField> fields, ref PicoVary? vary)
    {
        var start = -1;
        foreach (ref readonly var field in fields)
        {
            if (!Ascii.EqualsIgnoreCase(field.Name(head), "Vary"u8) || HopByHop.IsDropped(field, response.Connection, head, fields))
                continue;
            vary = vary?.Except(field.Value(head));
            start = field.Start;
        }

        return vary is null ? -1 : start;
    }

    private static void WriteVary(IBufferWriter<byte> output, ReadOnlySpan<byte> name, ReadOnlySpan<byte> listed, PicoVary vary)
    {
        output.Write(name);
        output.Write(": "u8);
        output.Write(listed);
        output.Write(listed.IsEmpty ? default : ", "u8);
        output.Write(vary.Names);
        output.Write("\r\n"u8);
    }

    private static bool PassesIfPrivate(ReadOnlySpan<byte> name, ref bool hasCacheControl)
    {
        var isCacheControl = PrivateCaching.IsCacheControl(name);
        hasCacheControl |= isCacheControl;
        return !isCacheControl && !PrivateCaching.Overrides(name);
    }

    private static void WritePrivate(IBufferWriter<byte> output, in ResponseHead response, ReadOnlySpan<byte> head, ReadOnlySpan<HeaderField> fields)
    {
        output.Write("Cache-Control: private"u8);
        foreach (ref readonly var field in fields)
        {
            if (PrivateCaching.IsCacheControl(field.Name(head)) && !HopByHop.IsDropped(field, response.Connection, head, fields))
                PrivateCaching.WriteKept(output, field.Value(head));
        }

        output.Write("\r\n"u8);
    }

    private static bool Passes(in HeaderField field, in ResponseHead response, ReadOnlySpan<byte> head, ReadOnlySpan<HeaderField> fields, ref bool hasLength)
    {
        switch (field.Known)
        {
            case KnownHeader.Other when (response.Connection & ConnectionOptions.NamesFields) == 0:
                return true;
            case KnownHeader.ContentLength:
                var passes = !hasLength && response.PassesLength; // and once only
                hasLength = true;
                return passes;
            case KnownHeader.PicoError:
                return ProxyErrors.IsKept(response.Status, field.Value(head));
            default:
                return !HopByHop.IsDropped(field, response.Connection, head, fields);
        }
    }
}
