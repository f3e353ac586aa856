using System.Buffers;
using System.Text;
using Microsoft.AspNetCore.Http;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Rewriting;

/// <summary>
/// Keeps shared caches from storing a response that a token or an allowlist has admitted (RFC 9111 5.2.2.7). The service knows nothing of that check,
/// so it may call its response public.
/// </summary>
/// <remarks>All directives go into one line, because some caches read only one.</remarks>
internal static class PrivateCaching
{
    /// <summary>True for <c>Cache-Control</c>.</summary>
    public static bool IsCacheControl(ReadOnlySpan<byte> name) => Ascii.EqualsIgnoreCase(name, "Cache-Control"u8);

    /// <summary>True for a field that only shared caches read, and that they prefer to <c>Cache-Control</c>, such as that of RFC 9213.</summary>
    /// <remarks>Its value does not matter: Varnish ignores <c>Cache-Control</c> beside any <c>Surrogate-Control</c>.</remarks>
    public static bool Overrides(ReadOnlySpan<byte> name)
    {
        var targeted = "-Cache-Control"u8;
        if (name.Length > targeted.Length && Ascii.EqualsIgnoreCase(name[^targeted.Length..], targeted))
            return true;
        return Ascii.EqualsIgnoreCase(name, "Surrogate-Control"u8)
            || Ascii.EqualsIgnoreCase(name, "Edge-Control"u8)
            || Ascii.EqualsIgnoreCase(name, "X-Accel-Expires"u8);
    }

    /// <summary>False if a response with this <paramref name="status"/> gets the field only if the service has sent it.</summary>
    /// <remarks>No cache stores a 1xx. A 304's line would replace the stored one, which is private already and has the service's directives.</remarks>
    public static bool MayAddLine(int status) => status is >= StatusCodes.Status200OK and not StatusCodes.Status304NotModified;

    /// <summary>Writes each directive of <paramref name="line"/> that stays, after a comma. Allocates nothing.</summary>
    public static void WriteKept(IBufferWriter<byte> output, ReadOnlySpan<byte> line)
    {
        while (!line.IsEmpty)
        {
            var end = FindEnd(line);
            var directive = HttpChars.Trim(line[..end]);
            line = line[Math.Min(end + 1, line.Length)..];
            if (directive.IsEmpty || IsReplaced(directive))
                continue;
            output.Write(", "u8);
            output.Write(directive);
        }
    }

    /// <summary>Makes a response that Kestrel is to send private.</summary>
    public static void ApplyTo(HttpResponse response)
    {
        var headers = response.Headers;
        var overriding = headers.Where(static field => Overrides(Encoding.Latin1.GetBytes(field.Key)));
        foreach (var (name, _) in overriding.ToArray())
            headers.Remove(name);
        if (headers.CacheControl.Count == 0 && !MayAddLine(response.StatusCode))
            return;
        var value = new ArrayBufferWriter<byte>();
        value.Write("private"u8);
        foreach (var line in headers.CacheControl)
            WriteKept(value, Encoding.Latin1.GetBytes(line ?? ""));
        headers.CacheControl = Encoding.Latin1.GetString(value.WrittenSpan);
    }

    // With field names, "private" would allow caching the rest.
    private static bool IsReplaced(ReadOnlySpan<byte> directive)
    {
        var name = directive.IndexOf((byte)'=') is >= 0 and var equals ? HttpChars.Trim(directive[..equals]) : directive;
        return Ascii.EqualsIgnoreCase(name, "public"u8) || Ascii.EqualsIgnoreCase(name, "private"u8) || Ascii.EqualsIgnoreCase(name, "s-maxage"u8);
    }

    // A quoted argument, as in no-cache="Set-Cookie, Age", may contain commas.
    private static int FindEnd(ReadOnlySpan<byte> line)
    {
        var isQuoted = false;
        for (var i = 0; i < line.Length; i++)
        {
            if (line[i] == ',' && !isQuoted)
                return i;
            if (line[i] == '"')
                isQuoted = !isQuoted;
            else if (line[i] == '\\' && isQuoted)
                i++;
        }

        return line.Length;
    }
}
