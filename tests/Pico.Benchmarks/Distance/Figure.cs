namespace Pico.Benchmarks.Distance;

/// <summary>One row of the table.</summary>
/// <param name="What">What was measured, with its unit.</param>
/// <param name="Direct">The figure of direct connections; null if they have none.</param>
/// <param name="Pico">Pico's figure.</param>
/// <param name="Goal">What Pico's figure has to be; empty if it has no bound.</param>
/// <param name="IsMet">Whether it is.</param>
internal sealed record Figure(string What, double? Direct, double Pico, string Goal = "", bool IsMet = true)
{
    public static IReadOnlyList<string> Columns { get; } = ["what", "direct", "Pico", "ratio", "goal", ""];

    public static Figure AtMost(string what, double direct, double pico, double ratio) => new(what, direct, pico, $"≤ {ratio:0.0#} ×", pico <= direct * ratio);

    public static Figure AtLeast(string what, double direct, double pico, double ratio) => new(what, direct, pico, $"≥ {ratio:0.0#} ×", pico >= direct * ratio);

    public string[] Row() => [What, Text(Direct), Text(Pico), Direct > 0 ? $"{Pico / Direct:0.00}" : "", Goal, Goal == "" ? "" : IsMet ? "met" : "missed"];

    /// <summary>A figure with about three digits; empty for none.</summary>
    public static string Text(double? value) => value switch
    {
        null => "",
        < 10 => $"{value:0.##}",
        < 100 => $"{value:0.#}",
        _ => $"{value:0}",
    };
}
