using Microsoft.Extensions.Configuration;

namespace Pico.AspNetCore.Configuration;

/// <summary>
/// Finds access restrictions that were misplaced outside the section <c>Pico</c>, such as the variable <c>PICO_PATHPREFIXES</c> with one underscore.
/// <see cref="OptionsBinder"/> never sees such keys, so every path would be open. They cause only a warning, because they may belong to another library.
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
        where section.AsEnumerable().Any(key => Array.Exists(Restrictions, word => Fold(key.Key).Contains(word, StringComparison.Ordinal)))
        select section.Key;

    private static string Fold(string key) => string.Concat(key.Where(char.IsAsciiLetter)).ToLowerInvariant();
}
