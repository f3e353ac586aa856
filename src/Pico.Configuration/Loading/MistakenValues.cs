using Pico.Core;
using Pico.Core.Files;
using Pico.Options.Definitions;

namespace Pico.Configuration.Loading;

/// <summary>Finds well-formed option values that are mistakes: the placeholder of a redacted secret, or a file's path instead of its content.</summary>
internal static class MistakenValues
{
    /// <summary>Why <paramref name="text"/> cannot be meant as the value of <paramref name="option"/>; null if it can.</summary>
    public static string? FindError(OptionDefinition option, string text, IEnumerable<OptionDefinition> all)
    {
        if (Secrets.IsHidden(text))
            return "--print-config redacted this secret; set the real value here or in " + option.Variable;
        return FindFileOption(option, all) is { } twin && !UncPath.Is(text) && File.Exists(text)
            ? $"this is a file path, but this option expects the content itself; pass the path to {twin}"
            : null;
    }

    /// <summary>Returns a warning if <paramref name="text"/> is probably a mistake; otherwise null.</summary>
    public static string? FindDoubt(OptionDefinition option, string text, IEnumerable<OptionDefinition> all)
    {
        if (PastedText.IsInCurlyQuotes(text))
            return "curly quotes are treated as part of the value; use straight quotes (' or \") instead";
        return LooksLikePath(text) && FindFileOption(option, all) is { } twin
            ? $"the value looks like a path, but is used as the secret itself; to read the secret from a file, use {twin}"
            : null;
    }

    private static string? FindFileOption(OptionDefinition option, IEnumerable<OptionDefinition> all) =>
        option.IsGuard ? all.FirstOrDefault(other => other.Name == $"{option.Name}-file" || other.Name == $"{option.Name}-files")?.Name : null;

    // A base64 secret may begin with a slash too, so a leading slash suggests a path only if the text has no capitals.
    private static bool LooksLikePath(string text) => text is ['.' or '~', '/', ..] || (text is ['/', ..] && !text.Any(char.IsAsciiLetterUpper));
}
