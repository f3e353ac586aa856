using Microsoft.Extensions.Configuration;

namespace Pico.AspNetCore.Configuration;

/// <summary>
/// Finds access restrictions that were misplaced outside the section <c>Pico</c>, such as the variable <c>PICO_PATHPREFIXES</c> with one underscore.
/// <see cref="OptionsBinder"/> never sees such keys, so every path would be open.
/// A restriction that the section has too is not missing, so the other key may belong to another library.
/// </summary>
internal static class StrayKeys
{
    private static readonly string[] Restrictions = ["pathprefix", "openports", "settingsaccess", "settingsmaxstreams"];

    /// <summary>Returns the top-level keys of <paramref name="configuration"/> that hold an access restriction misplaced outside <c>Pico</c>.</summary>
    public static IEnumerable<string> Find(IConfiguration configuration) =>
        from section in configuration.GetChildren()
        let name = Fold(section.Key)
        where !section.Key.Equals(OptionsBinder.Section, StringComparison.OrdinalIgnoreCase)
        where name.StartsWith("pico", StringComparison.Ordinal) || name.StartsWith("piko", StringComparison.Ordinal)
        where section.AsEnumerable().Any(key => RestrictionOf(key.Key) is { } restriction && !IsInSection(configuration, restriction))
        select section.Key;

    /// <summary>The error for one of those keys.</summary>
    public static string Explain(string key) =>
        $"The configuration key {key} does not restrict access, because it is outside the Pico section. "
        + "Use the form Pico:PathPrefixes, or PICO__PATHPREFIXES (two underscores) for an environment variable.";

    private static string? RestrictionOf(string key) => Array.Find(Restrictions, word => Fold(key).Contains(word, StringComparison.Ordinal));

    private static bool IsInSection(IConfiguration configuration, string restriction) =>
        configuration.GetSection(OptionsBinder.Section).AsEnumerable().Any(key => RestrictionOf(key.Key) == restriction);

    private static string Fold(string key) => string.Concat(key.Where(char.IsAsciiLetter)).ToLowerInvariant();
}
