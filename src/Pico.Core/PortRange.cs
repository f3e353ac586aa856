using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Pico.Core;

/// <summary>The port numbers from <paramref name="First"/> to <paramref name="Last"/>, both included.</summary>
public sealed record PortRange(int First, int Last)
{
    /// <summary>Reads <c>20000-29999</c>; false if the text is no range.</summary>
    public static bool TryParse(string? text, [NotNullWhen(true)] out PortRange? range)
    {
        range = text?.Split('-') is [var from, var to] && Number(from) > 0 && Number(to) >= Number(from) ? new(Number(from), Number(to)) : null;
        return range is not null;
    }

    /// <summary>True if <paramref name="port"/> is one of them.</summary>
    public bool Contains(int port) => port >= First && port <= Last;

    /// <inheritdoc/>
    public override string ToString() => $"{First}-{Last}";

    private static int Number(string text) => ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;
}
