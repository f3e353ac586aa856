using Pico.Core;

namespace Pico.Options.Types;

/// <summary>A limit in bits per second (<see cref="Bandwidth"/>). The empty text and the value 0 stand for no limit.</summary>
public sealed class BandwidthType : OptionType<long>
{
    /// <inheritdoc/>
    public override string Name => "rate";

    /// <inheritdoc/>
    public override string Allowed => Bandwidth.Rule;

    /// <inheritdoc/>
    public override bool TryParse(string text, out long value) => Bandwidth.TryParse(text, out value) || text.Length == 0;

    /// <inheritdoc/>
    public override bool IsAllowed(long value) => value is 0 or (>= Bandwidth.Least and <= Bandwidth.Greatest);

    /// <inheritdoc/>
    public override string Format(long value) => value == 0 ? "" : Bandwidth.Format(value);
}
