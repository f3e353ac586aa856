namespace Pico.Core;

/// <summary>Booleans as people write them in flags and in YAML.</summary>
public static class BooleanText
{
    /// <summary>Parses <c>true</c>, <c>yes</c> and <c>on</c>, and their opposites, in any case.</summary>
    public static bool TryParse(string text, out bool value)
    {
        var word = text.ToLowerInvariant();
        value = word is "yes" or "on";
        return value || word is "no" or "off" || bool.TryParse(text, out value);
    }
}
