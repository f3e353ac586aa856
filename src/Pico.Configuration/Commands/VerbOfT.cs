using System.CommandLine;
using Pico.Configuration.Completion;
using Pico.Configuration.Loading;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Configuration.Commands;

/// <summary>A verb with options of type <typeparamref name="T"/>.</summary>
public sealed class Verb<T> : Verb
    where T : class, new()
{
    // Not part of the options of T: it asks what they are.
    private static readonly OptionDefinition PrintConfig = new(
        "print-config", OptionTypes.Switch.Name, OptionTypes.Switch.Allowed, "", "Print the effective options and their sources as YAML, then exit.",
        isSecret: false, isList: false, isSwitch: true);

    private readonly Lazy<OptionSet<T>> _options;
    private readonly Func<T, VerbContext, Task<int>> _run;
    private readonly CommandLineSource _commandLine;
    private readonly List<(BoundOption<T> Argument, bool Required)> _arguments = [];
    private readonly List<Verb> _below = [];
    private readonly Dictionary<string, Func<T, string, CancellationToken, Task<IEnumerable<string>>>> _suggestions = [];
    private BoundOption<T>? _items;

    /// <summary>Defines the verb.</summary>
    /// <param name="text">The verb's help text.</param>
    /// <param name="options">The options. Asked for when they are needed: defining those of all verbs takes a third of the time of `pico version`.</param>
    /// <param name="run">Does the work and gives the exit code; see <see cref="ExitCode"/>.</param>
    /// <param name="hidden">True if help leaves the verb out.</param>
    public Verb(VerbText text, Func<OptionSet<T>> options, Func<T, VerbContext, Task<int>> run, bool hidden = false)
        : base(text, hidden)
    {
        _options = new(options);
        _run = run;
        _commandLine = new CommandLineSource(Command);
    }

    /// <inheritdoc/>
    public override IEnumerable<OptionDefinition> Options => _options.Value.Definitions;

    /// <inheritdoc/>
    internal override IEnumerable<OptionDefinition> AllOptions =>
        Options.Any() ? Options.Append(ConfigurationLoader.ConfigFile).Append(PrintConfig) : [];

    /// <inheritdoc/>
    internal override IEnumerable<OptionDefinition> Arguments => _arguments.Select(a => a.Argument.Definition);

    /// <inheritdoc/>
    internal override IEnumerable<Verb> Runnable => [this, .. _below];

    /// <summary>Puts a verb under this one's word: <c>pico status check</c> beside <c>pico status</c>. An argument of the same word means that verb.</summary>
    public Verb<T> With(Verb verb)
    {
        ArgumentNullException.ThrowIfNull(verb);
        verb.JoinGroup(Text.Name);
        Command.Subcommands.Add(verb.Command);
        _below.Add(verb);
        return this;
    }

    /// <summary>Adds a positional argument; those that are not required come last.</summary>
    public Verb<T> Argument<TValue>(
        string name, OptionType<TValue> type, Func<T, TValue> get, Action<T, TValue> set, string description, bool required = true)
    {
        ArgumentNullException.ThrowIfNull(type);
        var definition = new OptionDefinition(name, type.Name, type.Allowed, "", description, isSecret: false, isList: false, isSwitch: false) { Choices = type.Choices };
        _commandLine.AddArgument(definition);
        _arguments.Add((new BoundOption<T, TValue>(definition, type, get, set), required));
        return this;
    }

    /// <summary>Lets any number of words for which <paramref name="isItem"/> is true take the place of all positional arguments.</summary>
    public Verb<T> OrArguments<TValue>(string name, Func<string, bool> isItem, OptionType<TValue> type, Func<T, TValue> get, Action<T, TValue> set)
    {
        ArgumentNullException.ThrowIfNull(type);
        var definition = new OptionDefinition(name, type.Name, type.Allowed, "", "", isSecret: false, isList: true, isSwitch: false);
        _items = new BoundOption<T, TValue>(definition, type, get, set);
        _commandLine.IsItem = isItem;
        return this;
    }

    /// <summary>Lets the items of the list <paramref name="option"/> be given as arguments too.</summary>
    public Verb<T> ListArgument(string option)
    {
        _commandLine.ListArgument = option;
        return this;
    }

    /// <summary>
    /// Registers shell completion for the option or argument <paramref name="name"/>. The callback gets the options parsed so far and the value's
    /// prefix. It has one second and is allowed to fail.
    /// </summary>
    public Verb<T> Suggest(string name, Func<T, string, CancellationToken, Task<IEnumerable<string>>> values)
    {
        _suggestions.Add(name, values);
        return this;
    }

    /// <inheritdoc/>
    internal override Task<IEnumerable<string>> SuggestAsync(string name, CommandLineSoFar line, VerbEnvironment environment, CancellationToken cancellationToken)
    {
        if (!_suggestions.TryGetValue(name, out var ask))
            return base.SuggestAsync(name, line, environment, cancellationToken);
        var target = ConfigurationLoader.Load(_options.Value, line.Given, environment.Variables, environment.Others).Value;
        ReadArguments(line.Positional, target, printOnly: true, []);
        return ask(target, line.Current, cancellationToken);
    }

    internal override bool TakesAsArgument(string word) => _arguments.Count > 0 && _arguments[0].Argument.Apply(new T(), [word]).Count == 0;

    internal override void AddFlags() => _commandLine.AddFlags(AllOptions);

    internal override async Task<int> RunAsync(ParseResult parse, IReadOnlyList<string> args, VerbEnvironment environment)
    {
        var problems = new List<ConfigurationProblem>();
        var flags = new Dictionary<string, RawValue>();
        var positional = _commandLine.Read(parse, args, flags, problems);
        var loaded = ConfigurationLoader.Load(_options.Value, flags, environment.Variables, environment.Others, hasUnreadFlags: problems.Count > 0);
        problems.AddRange(loaded.Problems);
        var printOnly = flags.ContainsKey(PrintConfig.Name);
        if (positional is not null)
            ReadArguments(positional, loaded.Value, printOnly, problems);
        var verb = $"{environment.Program} {Path}";
        // A log may be JSON: a line of text would not belong there.
        var isLogged = _options.Value.HasLog && problems.Count == 0 && !printOnly;
        // Without options no variable can have been meant for this verb.
        if (!isLogged && Options.Any())
            UsageReport.WriteWarnings(environment.Error, verb, loaded.Warnings);
        if (problems.Count > 0)
        {
            UsageReport.Write(environment.Error, verb, problems, args);
            return ExitCode.Usage;
        }

        if (printOnly)
        {
            PrintedConfig.Write(environment.Out, _options.Value, loaded);
            return ExitCode.Clean;
        }

        using var signals = new ShutdownSignals(isLongRunning: _options.Value.HasLog, environment.Signals);
        var context = new VerbContext(verb, environment.Out, environment.Error, loaded.Effective, isLogged ? loaded.Warnings : [], signals.Stopping)
        {
            Signals = signals,
            ConfigFile = loaded.File,
            ConfigContent = loaded.Content,
        };
        try
        {
            return await _run(loaded.Value, context);
        }
        catch (OperationCanceledException) when (signals.Stopping.IsCancellationRequested)
        {
            return ExitCode.Clean;
        }
        catch (Exception e) when (context.Reporter is not null)
        {
            return context.Fail(LastWords.Describe(e));
        }
    }

    private void ReadArguments(IReadOnlyList<string> given, T target, bool printOnly, List<ConfigurationProblem> problems)
    {
        if (_items is { } list && given.Where(_commandLine.IsItem).ToArray() is [_, ..] items)
        {
            problems.AddRange(list.Apply(target, items).Select(m => new ConfigurationProblem($"<{list.Definition.Name}>", "", m)));
            return;
        }

        for (var i = 0; i < _arguments.Count; i++)
        {
            var (argument, required) = _arguments[i];
            var definition = argument.Definition;
            if (i < given.Count)
            {
                problems.AddRange(argument.Apply(target, [given[i]]).Select(m => new ConfigurationProblem($"<{definition.Name}>", "", m)));
            }
            else if (required && !printOnly)
            {
                problems.Add(new($"<{definition.Name}>", "", "value is required; expected " + definition.Allowed));
            }
        }
    }
}
