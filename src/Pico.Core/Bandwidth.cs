using System.Globalization;

namespace Pico.Core;

/// <summary>A rate in bits per second, as people write it: <c>10Mbit/s</c>, <c>64 kbps</c> or <c>1.5MB/s</c>.</summary>
public static class Bandwidth
{
    /// <summary>The least rate. Below it, one packet would take more than a second.</summary>
    public const long Least = 16_000;

    /// <summary>The greatest rate.</summary>
    public const long Greatest = 100_000_000_000;

    /// <summary>The allowed values, for messages.</summary>
    public const string Rule = "a rate from 16kbit/s to 100Gbit/s, in bits such as 10Mbit/s, or in bytes such as 2MB/s";

    // Mb/s and MBps are left out: people mean bits as often as bytes by them, and the wrong guess is off by eight times.
    private static readonly (string Suffix, StringComparison Comparison, int Bits)[] Units =
    [
        ("bit", StringComparison.OrdinalIgnoreCase, 1), ("bits", StringComparison.OrdinalIgnoreCase, 1), ("bps", StringComparison.Ordinal, 1),
        .. from time in (string[])["/s", "/sec", "/second"]
           from unit in ((string Name, int Bits)[])[("bit", 1), ("bits", 1), ("byte", 8), ("bytes", 8), ("B", 8)]
           select (unit.Name + time, unit.Name == "B" ? StringComparison.Ordinal : StringComparison.OrdinalIgnoreCase, unit.Bits),
    ];

    private static readonly (string Prefix, long Factor)[] DecimalPrefixes = [("G", 1_000_000_000), ("M", 1_000_000), ("k", 1_000), ("", 1)];
    private static readonly (string Prefix, long Factor)[] Prefixes = [("Gi", 1L << 30), ("Mi", 1L << 20), ("Ki", 1L << 10), .. DecimalPrefixes];

    /// <summary>False if <paramref name="text"/> does not follow <see cref="Rule"/>.</summary>
    public static bool TryParse(string text, out long bitsPerSecond)
    {
        ArgumentNullException.ThrowIfNull(text);
        bitsPerSecond = 0;
        text = text.Trim();
        if (Array.Find(Units, unit => text.EndsWith(unit.Suffix, unit.Comparison)) is not ({ } suffix, _, var bits))
            return false;
        var amount = text[..^suffix.Length];
        var (prefix, factor) = Array.Find(Prefixes, known => amount.EndsWith(known.Prefix, StringComparison.OrdinalIgnoreCase));
        var number = amount.AsSpan(0, amount.Length - prefix.Length).TrimEnd();
        if (!decimal.TryParse(number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var count) || count > Greatest)
            return false;
        var rate = count * factor * bits;
        if (rate is < Least or > Greatest)
            return false;
        bitsPerSecond = (long)rate;
        return true;
    }

    /// <summary>The rate as <see cref="TryParse"/> reads it, always in bits.</summary>
    public static string Format(long bitsPerSecond)
    {
        var (prefix, factor) = Array.Find(DecimalPrefixes, known => known.Factor <= bitsPerSecond || known.Factor == 1);
        return string.Create(CultureInfo.InvariantCulture, $"{(decimal)bitsPerSecond / factor}{prefix}bit/s");
    }
}
