using System.Globalization;

namespace Pico.Options.Types;

/// <summary>A number of bytes such as <c>64KiB</c>, <c>1.5MiB</c>, <c>10MB</c> (ten million) or <c>512</c>.</summary>
internal sealed class SizeType(long min, long max) : OptionType<long>
{
    private static readonly (string Suffix, int Shift)[] Units = [("GiB", 30), ("MiB", 20), ("KiB", 10), ("", 0)];

    // 10M and 10m are left out: Kubernetes and nginx mean different sizes by them.
    private static readonly (string Suffix, long Bytes)[] ReadUnits =
    [
        ("GiB", 1L << 30), ("MiB", 1L << 20), ("KiB", 1L << 10), ("Gi", 1L << 30), ("Mi", 1L << 20), ("Ki", 1L << 10),
        ("GB", 1_000_000_000), ("MB", 1_000_000), ("KB", 1_000), ("B", 1), ("", 1),
    ];

    public override string Name => "size";

    public override string Allowed => $"a size such as 512, 64KiB, 16MiB or 1GiB, from {Text(min)} to {Text(max)}";

    public override bool TryParse(string text, out long value)
    {
        value = 0;
        text = text.Trim();
        var (suffix, bytes) = ReadUnits.First(unit => text.EndsWith(unit.Suffix, StringComparison.OrdinalIgnoreCase));
        var number = text.AsSpan(0, text.Length - suffix.Length).TrimEnd();
        // Without a greater unit, 1.000 is more likely a thousand than one.
        var styles = bytes > 1 ? NumberStyles.AllowDecimalPoint : NumberStyles.None;
        if (!decimal.TryParse(number, styles, CultureInfo.InvariantCulture, out var count) || count > long.MaxValue / bytes)
            return false;
        value = (long)Math.Ceiling(count * bytes); // to some options, 0 means no limit
        return IsAllowed(value);
    }

    public override bool IsAllowed(long value) => value >= min && value <= max;

    public override string Format(long value) => Text(value);

    private static string Text(long value)
    {
        var (suffix, shift) = Units.First(u => u.Shift == 0 || (value != 0 && value % (1L << u.Shift) == 0));
        return string.Create(CultureInfo.InvariantCulture, $"{value >> shift}{suffix}");
    }
}
