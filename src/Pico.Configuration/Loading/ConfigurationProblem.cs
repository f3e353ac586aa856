using Pico.Core;

namespace Pico.Configuration.Loading;

/// <summary>One thing that is wrong with the configuration.</summary>
/// <param name="Key">The option, or the unknown key as it was written.</param>
/// <param name="Source">Where it stands: a flag, an environment variable, or a file with line and column; empty if it stands nowhere.</param>
/// <param name="Message">What is wrong, with the value (never a secret's) and what is allowed.</param>
public sealed record ConfigurationProblem(string Key, string Source, string Message)
{
    /// <inheritdoc/>
    public override string ToString() => PrintableText.Of(Source.Length == 0 || Source == Key ? $"{Key}: {Message}" : $"{Key} ({Source}): {Message}");

    /// <summary>A variable that no option has. It may be meant for another program.</summary>
    internal static ConfigurationProblem UnknownVariable(string variable, string? suggestion) =>
        new(variable, "environment", suggestion is null ? "no such option; it is ignored" : $"no such option; it is ignored; did you mean {suggestion}?");

    internal static ConfigurationProblem UnknownKey(string key, string source, string? suggestion) =>
        new(QuoteKey(key), source, suggestion is null ? "no such option" : $"no such option; did you mean {suggestion}?");

    /// <summary>An unknown key as a message may quote it. A value that sticks to the key may be a secret, so it is cut off.</summary>
    public static string QuoteKey(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        var name = string.Concat(key.TakeWhile(c => c is not (':' or '=' or '@') && !char.IsWhiteSpace(c)));
        var last = name.LastIndexOf('.') + 1;
        if (Secrets.LooksRandom(key[last..]) && (name.Length >= key.TrimEnd('=').Length))
            return name[..last] + Secrets.Mask;
        return name.Length < key.Length ? Secrets.Hide(name) + "…" : Secrets.Hide(name);
    }
}
