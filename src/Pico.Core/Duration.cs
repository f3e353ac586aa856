using System.Buffers;
using System.Globalization;
using System.Text;

namespace Pico.Core;

/// <summary>
/// A length of time as people write it, wherever Pico reads one: numbers with a unit each, the greater unit first and none twice, such as <c>30s</c>, <c>250ms</c>, <c>1h30m</c> or
/// <c>1.5m</c>. Only <c>0</c> needs no unit.
/// </summary>
public static class Duration
{
    private static readonly SearchValues<char> Digits = SearchValues.Create("0123456789.");

    private static readonly (string Suffix, long Ticks)[] Units =
    [
        ("d", TimeSpan.TicksPerDay), ("h", TimeSpan.TicksPerHour), ("m", TimeSpan.TicksPerMinute), ("s", TimeSpan.TicksPerSecond), ("ms", TimeSpan.TicksPerMillisecond),
    ];

    // Sums of less are exact in a double, or as good as that.
    private static readonly double Longest = TimeSpan.FromDays(36_500).Ticks;

    /// <summary>Reads <paramref name="text"/>, around which there may be white space; false if it is no duration, or one of more than a hundred years.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out TimeSpan duration)
    {
        duration = TimeSpan.Zero;
        text = text.Trim();
        if (text is "0")
            return true;
        var (ticks, unit) = (0d, 0);
        do
        {
            var length = text.IndexOfAnyExcept(Digits);
            if (length <= 0 || !double.TryParse(text[..length], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var count))
                return false;
            text = text[length..];
            var end = text.IndexOfAny(Digits);
            var suffix = end < 0 ? text : text[..end];
            while (unit < Units.Length && !suffix.SequenceEqual(Units[unit].Suffix))
                unit++;
            if (unit == Units.Length)
                return false;
            ticks += count * Units[unit++].Ticks;
            text = text[suffix.Length..];
        }
        while (!text.IsEmpty);

        if (ticks > Longest)
            return false;
        duration = new TimeSpan((long)Math.Round(ticks));
        return true;
    }

    /// <summary>The shortest text that <see cref="TryParse"/> reads as <paramref name="duration"/>; one below zero, which it does not read, has a minus before it.</summary>
    public static string Format(TimeSpan duration)
    {
        if (duration == TimeSpan.Zero)
            return "0";
        var text = new StringBuilder(duration < TimeSpan.Zero ? "-" : "");
        var left = Math.Abs(Math.Max(duration.Ticks, -long.MaxValue));
        foreach (var (suffix, ticks) in Units.AsSpan(..^1))
        {
            if (left / ticks is > 0 and var count)
                text.Append(CultureInfo.InvariantCulture, $"{count}{suffix}");
            left %= ticks;
        }

        if (left > 0)
            text.Append(CultureInfo.InvariantCulture, $"{left / (double)TimeSpan.TicksPerMillisecond}ms");
        return text.ToString();
    }
}
