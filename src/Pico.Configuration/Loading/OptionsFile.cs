using Pico.Core;
using Pico.Options.Definitions;

namespace Pico.Configuration.Loading;

/// <summary>Reads a configuration file alone, ignoring flags and environment variables.</summary>
public static class OptionsFile
{
    /// <summary>
    /// Reads options from <paramref name="content"/> if given, or else from the file at <paramref name="path"/>.
    /// The result is valid only if <paramref name="problems"/> is empty.
    /// </summary>
    public static T Read<T>(OptionSet<T> options, string path, out IReadOnlyList<ConfigurationProblem> problems, byte[]? content = null)
        where T : class, new()
    {
        var flags = new Dictionary<string, RawValue> { [ConfigurationLoader.ConfigFile.Name] = new([path], path) };
        var loaded = ConfigurationLoader.Load(options, flags, new Dictionary<string, string>(), [], given: content);
        problems = loaded.Problems;
        return loaded.Value;
    }

    /// <summary>The options whose values differ.</summary>
    public static IEnumerable<OptionChange> Compare<T>(OptionSet<T> options, T before, T after)
        where T : class, new()
    {
        ArgumentNullException.ThrowIfNull(options);
        return from option in options.Options
               let values = (Before: option.Read(before), After: option.Read(after))
               where values.Before != values.After
               let definition = option.Definition
               select new OptionChange(definition.Name, definition.Show(values.Before), definition.Show(values.After), option.Judge(before, after));
    }

    /// <summary>Lists the options that are set and are declared as file paths.</summary>
    public static IEnumerable<(string Name, string Path, FileUse Use)> ListFiles<T>(OptionSet<T> options, T target)
        where T : class, new()
    {
        ArgumentNullException.ThrowIfNull(options);
        return from option in options.Options
               let use = option.Definition.Effect?.File ?? FileUse.None
               where use != FileUse.None && option.Read(target).Length > 0
               select (option.Definition.Name, option.Read(target), use);
    }
}
