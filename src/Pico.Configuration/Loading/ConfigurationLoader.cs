using Pico.Core;
using Pico.Core.Files;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Configuration.Loading;

/// <summary>
/// Merges the sources by precedence: 1. flags, 2. environment, 3. file, 4. defaults. Validates every value, even an overridden one, and reports all
/// errors together.
/// </summary>
internal static class ConfigurationLoader
{
    /// <summary>The option that names the file. It cannot stand in the file itself.</summary>
    public static OptionDefinition ConfigFile { get; } = new(
        "config", OptionTypes.ExistingFile.Name, OptionTypes.ExistingFile.Allowed, "",
        "YAML options file. Flags and environment variables override it.", isSecret: false, isList: false, isSwitch: false);

    /// <summary>
    /// Reads the sources. <paramref name="others"/> are the options of the program's other verbs, whose variables may be set too, and which may stand in a file that a variable names.
    /// <paramref name="hasUnreadFlags"/>: the command line had a mistake.
    /// <paramref name="given"/>: the content of the file that the flag names, which is then not opened.
    /// </summary>
    public static LoadedOptions<T> Load<T>(
        OptionSet<T> options, IReadOnlyDictionary<string, RawValue> flags, IReadOnlyDictionary<string, string> environment,
        IEnumerable<OptionDefinition> others, bool hasUnreadFlags = false, byte[]? given = null)
        where T : class, new()
    {
        var target = new T();
        var problems = new List<ConfigurationProblem>();
        var warnings = new List<ConfigurationProblem>();
        var variables = new Dictionary<string, RawValue>();
        EnvironmentSource.Read(environment, options.Definitions.Append(ConfigFile), others, variables, problems, warnings);
        var file = new Dictionary<string, RawValue>();
        // A file that the environment names is there for every verb, as variables are.
        var isSharedFile = !flags.ContainsKey(ConfigFile.Name);
        var path = given is null ? FindFile(flags, variables, problems) : flags[ConfigFile.Name].Items[0];
        var content = path is null ? [] : YamlSource.Read(path, options.Definitions, isSharedFile ? others : [], file, problems, given);

        var isAllRead = problems.Count == 0 && !hasUnreadFlags;
        var effective = new List<EffectiveOption>();
        var writtenItems = new Dictionary<string, IReadOnlyList<string>>();
        foreach (var option in options.Options)
        {
            var name = option.Definition.Name;
            var source = "";
            IReadOnlyList<string> written = [];
            string? mistaken = null, doubt = null;
            foreach (var values in (IReadOnlyDictionary<string, RawValue>[])[file, variables, flags])
            {
                if (!values.TryGetValue(name, out var raw))
                    continue;
                mistaken = raw.Items.Select(item => MistakenValues.FindError(option.Definition, item, options.Definitions)).OfType<string>().FirstOrDefault();
                var wrong = mistaken is null ? Apply(option, target, raw).ToArray() : [];
                doubt = mistaken is null && wrong.Length == 0 ? MistakenValues.FindDoubt(option.Definition, raw.Items[0], options.Definitions) : null;
                // What is overruled, and may be meant for another verb, to which the name means something else, is no mistake.
                var isShared = values == variables || (values == file && isSharedFile);
                if (wrong.Length > 0 && !(isShared && flags.ContainsKey(name) && others.Any(o => o.Name == name && o.Allowed != option.Definition.Allowed)))
                    problems.AddRange(wrong);
                (source, written) = (raw.Source, raw.Items);
            }

            // Only the value in force counts: a file may have a placeholder that a variable overrules.
            var value = option.Read(target);
            if (mistaken is not null)
                problems.Add(new(name, source, mistaken));
            else if (option.Definition.IsSecret && Secrets.IsPlaceholder(value))
                problems.Add(new(name, source, Secrets.PlaceholderProblem));
            if (doubt is not null)
                warnings.Add(new(name, source, doubt));
            if (source.Length > 0)
                warnings.AddRange(options.AskWarnings(target, name).Select(warning => new ConfigurationProblem(name, source, warning)));
            writtenItems[name] = written;
            effective.Add(new(name, option.Definition.Show(value), source));
        }

        EmptyProtections.CheckOptions(effective, problems, warnings);
        if (path is not null && isAllRead)
            EmptyProtections.CheckFile(path, content, effective.Exists(option => !option.IsDefault), problems, warnings);
        AskRules(options.AskRules(target).Concat(options.AskWrittenRules(target, writtenItems)), effective, isAllRead, problems);
        return new(target, effective, problems, warnings) { File = path, Content = content };
    }

    private static IEnumerable<ConfigurationProblem> Apply<T>(BoundOption<T> option, T target, RawValue raw)
    {
        var definition = option.Definition;
        var messages = raw.Items.Count > 1 && !definition.IsList
            ? [$"specified {raw.Items.Count} times; only one value is allowed"]
            : option.Apply(target, raw.Items);
        return messages.Select(m => new ConfigurationProblem(definition.Name, raw.Source, m));
    }

    private static void AskRules(
        IEnumerable<(string Name, string Problem)> broken, List<EffectiveOption> effective, bool isAllRead, List<ConfigurationProblem> problems)
    {
        // Skip rule errors for values that failed to parse: those are already reported, and the rule saw a different value.
        var told = problems.Select(p => p.Key).ToHashSet();
        foreach (var (name, message) in broken)
        {
            var source = effective.FirstOrDefault(e => e.Name == name)?.Source ?? "";
            // What seems to be missing may stand in what could not be read.
            if (!told.Contains(name) && (isAllRead || source.Length > 0))
                problems.Add(new(name, source, message));
        }
    }

    private static string? FindFile(
        IReadOnlyDictionary<string, RawValue> flags, Dictionary<string, RawValue> variables, List<ConfigurationProblem> problems)
    {
        if (!flags.TryGetValue(ConfigFile.Name, out var raw) && !variables.TryGetValue(ConfigFile.Name, out raw))
            return null;
        var flaw = raw.Items is [[_, ..] path] ? InputFile.ExplainAbsence(path) : $"is not valid; expected {ConfigFile.Allowed}";
        if (flaw is null)
            return raw.Items[0];
        problems.Add(new(ConfigFile.Name, raw.Source, $"'{Secrets.Hide(string.Join(' ', raw.Items))}' {flaw}"));
        return null;
    }
}
