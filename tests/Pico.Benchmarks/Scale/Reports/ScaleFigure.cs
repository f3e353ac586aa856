
namespace Pico.Benchmarks.Scale.Reports;

/// <summary>One line of a part's table.</summary>
/// <param name="What">What was measured, with its unit's meaning.</param>
/// <param name="Value">The figure, with its unit.</param>
/// <param name="Goal">What it has to be, and whether it is; empty if there is no such bound.</param>
internal sealed record ScaleFigure(string What, string Value, string Goal = "")
{
    /// <summary>True if it is not what it has to be.</summary>
    public bool IsMissed { get; init; }

    /// <summary>True if the manual shows it, where that has only some of a part's figures.</summary>
    public bool IsPublished { get; init; }

    /// <summary>The figure as a number, if it has a <see cref="MaxShare"/>.</summary>
    public double Number { get; init; }

    /// <summary>The share of a baseline's figure that it may be at most; null if there is no such bound.</summary>
    public double? MaxShare { get; init; }

    /// <summary>Puts the figure of the same name in <paramref name="baseline"/> beside it, and judges it by that.</summary>
    public ScaleFigure Against(IEnumerable<ScaleFigure> baseline)
    {
        if (baseline.FirstOrDefault(other => other.What == What) is not { } same)
            return this;
        var both = this with { Value = $"{Value} ({same.Value})" };
        if (MaxShare is not { } share)
            return both;
        var isMissed = Number > share * same.Number;
        return both with { Goal = FormattableString.Invariant($"at most {share} of the baseline's: {(isMissed ? "missed" : "met")}"), IsMissed = isMissed };
    }

    /// <summary>A figure that has to be at most <paramref name="required"/>, and is meant to be at most <paramref name="aimed"/>.</summary>
    public static ScaleFigure AtMost(string what, double value, double required, double? aimed, string format, string unit)
    {
        string Text(double number) => number.ToString(format, System.Globalization.CultureInfo.InvariantCulture) + unit;
        var bounds = aimed is { } aim ? $"at most {Text(required)}, aimed at {Text(aim)}" : $"at most {Text(required)}";
        return new ScaleFigure(what, Text(value), $"{bounds}: {(value > required ? "missed" : value <= aimed ? "met, the aim too" : "met")}")
        {
            IsMissed = value > required,
        };
    }
}

/// <summary>What a part has found.</summary>
/// <param name="Ran">What ran, on how many processes: a sentence or two.</param>
/// <param name="Figures">Its table.</param>
internal sealed record ScaleResult(string Ran, IReadOnlyList<ScaleFigure> Figures)
{
    /// <summary>Its few figures for the pages of benchmarks, in Markdown; null if they have no section for it.</summary>
    public string? Summary { get; init; }
}
