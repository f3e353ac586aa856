using System.Buffers.Text;

namespace Pico.Server.Proxy.Forwarded;

/// <summary>Max-Forwards (RFC 9110 7.6.2): over how many proxies an OPTIONS or TRACE may still go. Other methods, and what is no number, pass unchanged.</summary>
internal static class MaxForwards
{
    /// <summary>Parses <paramref name="value"/>; false if it is not a number. On overflow the result is the maximum value.</summary>
    public static bool TryParse(ReadOnlySpan<byte> value, out long left)
    {
        left = 0;
        if (value.IsEmpty || value.ContainsAnyExceptInRange((byte)'0', (byte)'9'))
            return false;
        if (!Utf8Parser.TryParse(value, out left, out _))
            left = long.MaxValue;
        return true;
    }
}
