using Pico.Options.Definitions;

namespace Pico.Configuration.Loading;

/// <summary>Reads a configuration file by itself, as a process would that has no flags and no variables.</summary>
public static class OptionsFile
{
    /// <summary>The options of the file at <paramref name="path"/>. They are meaningful if <paramref name="problems"/> is empty.</summary>
    public static T Read<T>(OptionSet<T> options, string path, out IReadOnlyList<ConfigurationProblem> problems)
        where T : class, new()
    {
        var flags = new Dictionary<string, RawValue> { [ConfigurationLoader.ConfigFile.Name] = new([path], path) };
        var loaded = ConfigurationLoader.Load(options, flags, new Dictionary<string, string>(), []);
        problems = loaded.Problems;
        return loaded.Value;
    }

    /// <summary>The options whose values differ, each with both values as they may be shown. An option that is not set has an empty one.</summary>
    public static IEnumerable<(string Name, string Before, string After)> Compare<T>(OptionSet<T> options, T before, T after)
        where T : class, new()
    {
        ArgumentNullException.ThrowIfNull(options);
        return options.Options
            .Where(option => option.Read(before) != option.Read(after))
            .Select(option => (option.Definition.Name, option.Definition.Show(option.Read(before)), option.Definition.Show(option.Read(after))));
    }
}
