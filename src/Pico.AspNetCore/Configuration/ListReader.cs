using Microsoft.Extensions.Configuration;

namespace Pico.AspNetCore.Configuration;

/// <summary>
/// Reads a list that has several notations: an array or a comma-separated string, under one of several names. .NET stores each notation under its own
/// keys, so none overrides another there. This class picks the notation of the latest configuration source.
/// </summary>
/// <param name="configuration">The application's configuration.</param>
/// <param name="warnings">Receives a message for each value that is ignored although no later source overrides it.</param>
internal sealed class ListReader(IConfiguration configuration, List<string> warnings)
{
    private readonly IConfigurationProvider[] _sources = [.. SourcesOf(configuration)];

    /// <summary>Returns the list, or null if none of its names is set.</summary>
    /// <param name="keys">The keys of one section.</param>
    /// <param name="names">The list's names. Within one source, the last name wins, and a string wins over an array.</param>
    /// <param name="isValid">Checks one item.</param>
    public ConfiguredList? Read(IConfigurationSection[] keys, string[] names, Func<string, bool> isValid)
    {
        var notations = names
            .SelectMany(name => keys.Where(key => key.Key.Equals(name, StringComparison.OrdinalIgnoreCase)))
            .SelectMany(key => NotationsOf(key, isValid))
            .ToList();
        if (notations is not [.., var preferred])
            return null;

        // Deployment templates leave unused variables empty. The sort is stable, so it keeps the order within one source.
        var ranked = notations.Where(notation => notation == preferred || notation.Items.Length > 0).OrderBy(notation => notation.Source).ToArray();
        var winner = ranked[^1];
        var items = winner.Items;
        if (ranked is [.., var rival, _])
        {
            if (rival.Source == winner.Source)
                warnings.Add($"{rival.Name} is ignored, because the same configuration source also sets {winner.Name}. Remove one of them");
            else
                items = Array.FindAll(items, item => item.Source >= rival.Source); // an array must not inherit the items that the rival has replaced
        }

        return new(winner.Path, Array.ConvertAll(items, item => item.Text));
    }

    private static IEnumerable<IConfigurationProvider> SourcesOf(IConfiguration configuration) => configuration is IConfigurationRoot root
        ? root.Providers.SelectMany(source => source is ChainedConfigurationProvider { Configuration: IConfigurationRoot inner } ? SourcesOf(inner) : [source])
        : [];

    private Notation[] NotationsOf(IConfigurationSection key, Func<string, bool> isValid)
    {
        var source = SourceOf(key);
        var parts = string.IsNullOrEmpty(key.Value) ? [] : key.Value.Split(',', StringSplitOptions.TrimEntries);
        var text = new Notation(key.Path, key.Path, source, Array.ConvertAll(parts, part => new Item(part, source)));
        var items = key.GetChildren().Select(item => new Item(item.Value ?? "", SourceOf(item))).ToArray();
        if (items.Length == 0)
            return [text];

        var array = new Notation(key.Path, $"the array {key.Path}", items.Max(item => item.Source), items);
        if (parts.Length == 0)
            return [array];
        if (array.Source <= source || Array.TrueForAll(items, item => isValid(item.Text)))
            return [array, text];

        // Deployed applications have such an invalid array beside a working string, and must keep starting.
        warnings.Add($"{array.Name} is ignored, because it has an invalid item. The string from an earlier configuration source applies");
        return [text];
    }

    // A chained configuration reports an empty value as missing.
    private int SourceOf(IConfigurationSection key) =>
        Array.FindLastIndex(_sources, source => source.TryGet(key.Path, out var value) && (value ?? "") == (key.Value ?? ""));

    private sealed record Item(string Text, int Source);

    private sealed record Notation(string Path, string Name, int Source, Item[] Items);
}

/// <summary>A list from the configuration.</summary>
/// <param name="Path">The key that sets it.</param>
/// <param name="Items">Its items, which may be invalid.</param>
internal sealed record ConfiguredList(string Path, string[] Items);
