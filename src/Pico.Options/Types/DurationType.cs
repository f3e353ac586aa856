using Pico.Core;

namespace Pico.Options.Types;

/// <summary>A <see cref="Duration"/> within a range.</summary>
internal sealed class DurationType(TimeSpan min, TimeSpan max, string? zero) : OptionType<TimeSpan>
{
    public override string Name => "duration";

    public override string Allowed =>
        $"a duration such as 30s, 5m, 1h30m or 250ms, from {Duration.Format(min)} to {Duration.Format(max)}" + (zero is null ? "" : $"; 0 means {zero}");

    public override bool TryParse(string text, out TimeSpan value) => Duration.TryParse(text, out value) && IsAllowed(value);

    public override bool IsAllowed(TimeSpan value) => (value == TimeSpan.Zero && zero is not null) || (value >= min && value <= max);

    public override string Format(TimeSpan value) => Duration.Format(value);
}
