using System.Globalization;

namespace Pico.Kubernetes.Resources;

/// <summary>The API server's version, of <c>/version</c>. Clouds write the minor with a suffix, such as <c>30+</c>.</summary>
internal readonly record struct ServerVersion(int Major, int Minor)
{
    /// <summary>The oldest version that Pico runs on, as in the chart's <c>kubeVersion</c>.</summary>
    public static readonly ServerVersion Oldest = new(1, 30);

    /// <summary>True from <see cref="Oldest"/> on.</summary>
    public bool IsSupported => (Major, Minor).CompareTo((Oldest.Major, Oldest.Minor)) >= 0;

    /// <summary>Reads the fields of <c>/version</c>; throws <see cref="FormatException"/> if they are no version.</summary>
    public static ServerVersion Parse(string? major, string? minor) => new(Number(major), Number(minor));

    public override string ToString() => $"{Major}.{Minor}";

    private static int Number(string? text)
    {
        var digits = (text ?? "").AsSpan().TrimEnd('+');
        return int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new FormatException($"\"{text}\" is not a valid Kubernetes version component.");
    }
}
