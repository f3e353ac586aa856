using Pico.Core;
using Pico.Options.Types;

namespace Pico.Options.Definitions;

/// <summary>
/// The options that fill a <typeparamref name="T"/>, bound to its properties by delegates. Defaults are what a new
/// <typeparamref name="T"/> has.
/// </summary>
public sealed class OptionSet<T>
    where T : class, new()
{
    private readonly T _defaults = new();
    private readonly List<BoundOption<T>> _options = [];
    private readonly List<Func<T, IEnumerable<(string Name, string Problem)>>> _rules = [];
    private readonly List<(string Name, Func<T, string?> Find)> _warnings = [];
    private readonly List<(string Name, Func<T, string, string?> Find)> _writtenRules = [];

    /// <summary>The options, in the order in which they are shown.</summary>
    public IEnumerable<OptionDefinition> Definitions => _options.Select(o => o.Definition);

    /// <summary>True if the options set up a log: warnings of the configuration are told there then.</summary>
    internal bool HasLog { get; private set; }

    internal IReadOnlyList<BoundOption<T>> Options => _options;

    internal IEnumerable<(string Name, string Problem)> AskRules(T target) => _rules.SelectMany(rule => rule(target));

    internal IEnumerable<(string Name, string Problem)> AskWrittenRules(T target, IReadOnlyDictionary<string, IReadOnlyList<string>> written) =>
        from rule in _writtenRules
        from item in written.GetValueOrDefault(rule.Name) ?? []
        let problem = rule.Find(target, item)
        where problem is not null
        select (rule.Name, problem);

    internal IEnumerable<string> AskWarnings(T target, string name) => _warnings.Where(w => w.Name == name).Select(w => w.Find(target)).OfType<string>();

    /// <summary>
    /// Adds an option; <paramref name="name"/> is words in lower case, joined by dots (groups) and dashes. A secret's value is never shown.
    /// <paramref name="defaultText"/> says in words what the default is if it is not the same everywhere.
    /// Each option of the agent declares its <paramref name="effect"/>.
    /// </summary>
    public OptionSet<T> Add<TValue>(
        string name, OptionType<TValue> type, Func<T, TValue> get, Action<T, TValue> set, string description, bool secret = false,
        string? defaultText = null, ChangeRule? effect = null)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(type);
        ArgumentNullException.ThrowIfNull(get);
        defaultText ??= type.Format(get(_defaults));
        var definition = new OptionDefinition(name, type.Name, type.Allowed, defaultText, description, secret, type.IsList, type.IsSwitch)
        {
            HasObjects = type.HasObjects,
            IsMap = type.IsMap,
            Choices = type.Choices,
            ReadMapping = type.ReadMapping,
            Effect = effect,
        };
        return Add(new BoundOption<T, TValue>(definition, type, get, set));
    }

    /// <summary>Adds all options and rules of a part of <typeparamref name="T"/>, with the defaults that the part has there.</summary>
    public OptionSet<T> Include<TPart>(OptionSet<TPart> part, Func<T, TPart> select)
        where TPart : class, new()
    {
        ArgumentNullException.ThrowIfNull(part);
        foreach (var option in part._options)
        {
            var here = option.Read(select(_defaults));
            var definition = here == option.Read(part._defaults) ? option.Definition : option.Definition.WithDefault(here);
            Add(new PartOption<T, TPart>(definition, option, select));
        }

        foreach (var rule in part._rules)
            _rules.Add(target => rule(select(target)));
        foreach (var (name, find) in part._warnings)
            _warnings.Add((name, target => find(select(target))));
        foreach (var (name, find) in part._writtenRules)
            _writtenRules.Add((name, (target, item) => find(select(target), item)));
        HasLog |= part.HasLog;
        return this;
    }

    /// <summary>Says that these options set up a log, in which the verb tells warnings of the configuration. Other verbs write them to standard error.</summary>
    public OptionSet<T> OfLog()
    {
        HasLog = true;
        return this;
    }

    /// <summary>
    /// Adds a rule over the whole, asked once every value has been read: <paramref name="problem"/> gives what is wrong with the option
    /// <paramref name="name"/>, in words for people, or null.
    /// </summary>
    public OptionSet<T> Rule(string name, Func<T, string?> problem) => Rules(target => problem(target) is { } message ? [(name, message)] : []);

    /// <summary>As <see cref="Rule"/>, for what parsing loses. It gets each item of the option as the user wrote it, and is not asked for a default.</summary>
    public OptionSet<T> WrittenRule(string name, Func<T, string, string?> problem)
    {
        _writtenRules.Add((name, problem));
        return this;
    }

    /// <summary>As <see cref="Rule"/>, for a value that is allowed and yet probably a mistake. The verb still runs.</summary>
    public OptionSet<T> Warning(string name, Func<T, string?> doubt)
    {
        _warnings.Add((name, doubt));
        return this;
    }

    /// <summary>The warnings for one allowed value.</summary>
    public IEnumerable<string> FindWarnings(string name, string value)
    {
        var target = new T();
        _options.Find(o => o.Definition.Name == name)?.Apply(target, [value]);
        return AskWarnings(target, name);
    }

    /// <summary>Adds rules over the whole, which give the options that are wrong, each with what is wrong in words for people.</summary>
    public OptionSet<T> Rules(Func<T, IEnumerable<(string Name, string Problem)>> problems)
    {
        _rules.Add(problems);
        return this;
    }

    /// <summary>Adds rules over the whole that give errors such as those of <see cref="Check(T)"/>.</summary>
    public OptionSet<T> Rules(Func<T, IEnumerable<OptionError>> errors) =>
        Rules(target => errors(target).Select(e => (e.Key, $"'{Secrets.Hide(e.Value)}' is not valid; expected {e.Allowed}")));

    /// <summary>
    /// Everything that is wrong with the values of <paramref name="target"/>, whoever has set them: each is looked at by itself. Rules over the whole are not asked, and no file is opened.
    /// </summary>
    public IReadOnlyList<OptionError> Check(T target) => [.. _options.SelectMany(o => o.Check(target, _defaults))];

    /// <summary>What is wrong with one value, in words for people; null if it is allowed. An option that is not there is an <see cref="ArgumentException"/>.</summary>
    public string? Check(string name, string value)
    {
        var option = _options.Find(o => o.Definition.Name == name) ?? throw new ArgumentException($"There is no option {name}.", nameof(name));
        var problems = option.Apply(new T(), [value]);
        return problems.Count > 0 ? string.Join("; ", problems) : null;
    }

    /// <summary>Returns the rules that <paramref name="values"/> break together. Each value must already be valid by itself.</summary>
    public IEnumerable<(string Name, string Problem)> FindConflicts(IReadOnlyDictionary<string, string> values)
    {
        ArgumentNullException.ThrowIfNull(values);
        var target = new T();
        foreach (var option in _options.Where(o => values.ContainsKey(o.Definition.Name)))
            option.Apply(target, [values[option.Definition.Name]]);
        return AskRules(target);
    }

    private OptionSet<T> Add(BoundOption<T> option)
    {
        if (Definitions.Any(d => d.Name == option.Definition.Name))
            throw new ArgumentException($"The option {option.Definition.Name} is defined twice.", nameof(option));
        _options.Add(option);
        return this;
    }
}
