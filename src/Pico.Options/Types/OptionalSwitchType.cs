namespace Pico.Options.Types;

/// <summary>On, off, or unset. Unset is written as nothing, so that a printed configuration does not turn it into off.</summary>
internal sealed class OptionalSwitchType : OptionType<bool?>
{
    public override string Name => OptionTypes.Switch.Name;

    public override string Allowed => OptionTypes.Switch.Allowed;

    public override bool IsSwitch => true;

    public override bool TryParse(string text, out bool? value)
    {
        var isValid = OptionTypes.Switch.TryParse(text, out var isOn);
        value = isOn;
        return isValid;
    }

    public override bool IsAllowed(bool? value) => true;

    public override string Format(bool? value) => value is { } isOn ? OptionTypes.Switch.Format(isOn) : "";
}
