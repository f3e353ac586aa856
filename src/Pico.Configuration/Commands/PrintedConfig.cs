using Pico.Configuration.Loading;
using Pico.Core;
using Pico.Options.Definitions;

namespace Pico.Configuration.Commands;

/// <summary>The output of <c>--print-config</c>: a file from which <c>--config</c> reads the same options, apart from the hidden secrets.</summary>
internal static class PrintedConfig
{
    /// <summary>Writes each option with its source. An unset option is commented out, because there is no value that means "unset".</summary>
    public static void Write<T>(TextWriter output, OptionSet<T> options, LoadedOptions<T> loaded)
        where T : class, new()
    {
        WriteGroup(output, options.Options.Zip(loaded.Effective, Describe), depth: 0);

        (string[] Path, string Line) Describe(BoundOption<T> option, EffectiveOption effective)
        {
            var (path, items) = (effective.Name.Split('.'), option.ReadItems(loaded.Value));
            var isUnset = effective.IsDefault && (effective.Value is "" || option.Apply(new T(), items).Count > 0);
            var value = items.Count == 1 ? Quote(effective.Value) : $"[{string.Join(", ", items.Select(option.Definition.Show).Select(Quote))}]";
            return (path, $"{(isUnset ? "# " : "")}{path[^1]}: {value}  # {(effective.IsDefault ? "default" : PrintableText.Of(effective.Source))}");
        }
    }

    // Groups the options by key, because YAML allows a key only once and a section's options may be defined far apart.
    private static void WriteGroup(TextWriter output, IEnumerable<(string[] Path, string Line)> options, int depth)
    {
        foreach (var group in options.GroupBy(option => (Name: option.Path[depth], IsValue: option.Path.Length == depth + 1)))
        {
            output.WriteLine(new string(' ', depth * 2) + (group.Key.IsValue ? group.First().Line : $"{group.Key.Name}:"));
            if (!group.Key.IsValue)
                WriteGroup(output, group, depth + 1);
        }
    }

    // Control characters need double quotes and escapes. Between single quotes, YAML reads a line break as a space.
    private static string Quote(string value) => PrintableText.Of(value) == value
        ? $"'{value.Replace("'", "''", StringComparison.Ordinal)}'"
        : $"\"{YamlText.EscapeHidden(string.Concat(value.Select(Escape)))}\"";

    private static string Escape(char c) => c switch
    {
        '\n' => @"\n",
        '\r' => @"\r",
        '"' or '\\' => $@"\{c}",
        _ => $"{c}",
    };
}
