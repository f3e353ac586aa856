using System.Text;

namespace Pico.Server.Proxy.General;

/// <summary>
/// Reads <c>:path</c> as Latin-1. Kestrel resets a stream whose path has bytes above 0x7F and also a query or a dot segment.
/// So the bytes of such a path are percent-encoded, which means the same (RFC 3987 3.1).
/// </summary>
internal sealed class Http2PathEncoding : Encoding
{
    private const int EscapeLength = 3;

    private static readonly Http2PathEncoding Instance = new();

    /// <summary>The encoding of the request field <paramref name="name"/>.</summary>
    public static Encoding Of(string name) => name == ":path" ? Instance : Latin1;

    /// <summary>Percent-encodes the bytes above 0x7F, which .NET's HTTP client also refuses to send.</summary>
    public static string ToAscii(string target) =>
        Ascii.IsValid(target) ? target : string.Concat(target.Select(c => char.IsAscii(c) ? c.ToString() : Uri.HexEscape(c)));

    /// <inheritdoc/>
    public override int GetCharCount(byte[] bytes, int index, int count) => Escape(bytes.AsSpan(index, count))?.Length ?? count;

    /// <inheritdoc/>
    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex)
    {
        if (Escape(bytes.AsSpan(byteIndex, byteCount)) is not { } text)
            return Latin1.GetChars(bytes, byteIndex, byteCount, chars, charIndex);
        text.CopyTo(chars.AsSpan(charIndex));
        return text.Length;
    }

    /// <inheritdoc/>
    public override int GetMaxCharCount(int byteCount) => EscapeLength * byteCount;

    /// <inheritdoc/>
    public override int GetByteCount(char[] chars, int index, int count) => Latin1.GetByteCount(chars, index, count);

    /// <inheritdoc/>
    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) =>
        Latin1.GetBytes(chars, charIndex, charCount, bytes, byteIndex);

    /// <inheritdoc/>
    public override int GetMaxByteCount(int charCount) => Latin1.GetMaxByteCount(charCount);

    /// <summary>Returns the percent-encoded target, or null if Kestrel accepts the original.</summary>
    private static string? Escape(ReadOnlySpan<byte> target)
    {
        var path = target.IndexOf((byte)'?') is >= 0 and var mark ? target[..mark] : target;
        var isRefused = !Ascii.IsValid(path) && (path.Length < target.Length || path.IndexOf("/."u8) >= 0);
        return isRefused ? ToAscii(Latin1.GetString(path)) + Latin1.GetString(target[path.Length..]) : null;
    }
}
