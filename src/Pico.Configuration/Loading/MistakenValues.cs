using Pico.Options;
using Pico.Options.Definitions;
using Pico.Options.Files;

namespace Pico.Configuration.Loading;

/// <summary>Finds values that an option's type may allow, but that stand for something else: a hidden secret, or the file that holds the value.</summary>
internal static class MistakenValues
{
    /// <summary>Why <paramref name="text"/> cannot be meant as the value of <paramref name="option"/>; null if it can.</summary>
    public static string? FindError(OptionDefinition option, string text, IEnumerable<OptionDefinition> all)
    {
        if (Secrets.IsHidden(text))
            return "--print-config has hidden a secret here; give the real value, in this place or in " + option.Variable;
        return FindFileOption(option, all) is { } twin && !NetworkPath.Is(text) && File.Exists(text)
            ? $"it is the path of a file, but this option takes the content itself; give the path to {twin}"
            : null;
    }

    /// <summary>Returns a warning if <paramref name="text"/> is probably a mistake; otherwise null.</summary>
    public static string? FindDoubt(OptionDefinition option, string text, IEnumerable<OptionDefinition> all)
    {
        if (PastedText.IsInCurlyQuotes(text))
            return "its curly quotes count as a part of the value; type ' or \" instead";
        return LooksLikePath(text) && FindFileOption(option, all) is { } twin
            ? $"it looks like a path, but is taken as the secret itself; give a file to {twin}"
            : null;
    }

    private static string? FindFileOption(OptionDefinition option, IEnumerable<OptionDefinition> all) =>
        option.IsGuard ? all.FirstOrDefault(other => other.Name == $"{option.Name}-file" || other.Name == $"{option.Name}-files")?.Name : null;

    // A secret in base64 may begin with a slash too, but it has capitals.
    private static bool LooksLikePath(string text) => text is ['.' or '~', '/', ..] || (text is ['/', ..] && !text.Any(char.IsAsciiLetterUpper));
}
