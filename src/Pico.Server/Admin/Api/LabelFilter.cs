namespace Pico.Server.Admin.Api;

/// <summary>A selector of labels as kubectl takes it, without sets: <c>tier=gold,region!=eu,pilot,!trial</c>. All of its terms must hold.</summary>
internal sealed class LabelFilter
{
    private readonly (string Key, string? Value, bool IsNegated)[] _terms;

    /// <summary>Parses <paramref name="selector"/>; null selects everything. Throws <see cref="QueryException"/> if it is malformed.</summary>
    public LabelFilter(string? selector) => _terms = [.. (selector?.Split(',', StringSplitOptions.TrimEntries) ?? []).Select(Parse)];

    /// <summary>True if <paramref name="labels"/> are selected.</summary>
    public bool Matches(IReadOnlyDictionary<string, string> labels) =>
        Array.TrueForAll(_terms, term => (labels.TryGetValue(term.Key, out var value) && (term.Value is null || term.Value == value)) != term.IsNegated);

    private static (string Key, string? Value, bool IsNegated) Parse(string term)
    {
        (string Key, string? Value, bool IsNegated) parsed = term.Split(["!=", "==", "="], 2, StringSplitOptions.TrimEntries) is [var key, var value]
            ? (key, (string?)value, term.Contains("!=", StringComparison.Ordinal))
            : term.StartsWith('!') ? (term[1..].Trim(), null, true) : (term, null, false);
        var isWrong = parsed.Key.Length == 0 || parsed.Key.AsSpan().ContainsAny(" !()") || parsed.Value.AsSpan().ContainsAny("=!");
        return isWrong ? throw QueryException.Of(AdminParameter.Selector.Name, term, "KEY=VALUE, KEY!=VALUE, KEY or !KEY, separated by commas") : parsed;
    }
}
