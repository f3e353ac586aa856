using System.CommandLine;
using System.CommandLine.Parsing;
using Pico.Configuration.Loading;
using Pico.Core;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Configuration.Commands;

/// <summary>Options from flags. Values stay text here: all sources are read in one way.</summary>
internal sealed class CommandLineSource(Command command)
{
    private const string Source = "command line";

    private static readonly ConfigurationProblem AfterSecret =
        new(Secrets.Mask, Source, "unexpected argument after a secret; put quotes around a value with spaces");

    private readonly List<(OptionDefinition Definition, Option Flag)> _flags = [];
    private readonly List<Argument<string>> _arguments = [];

    /// <summary>The list option whose items may be given as arguments too; null if there is none.</summary>
    public string? ListArgument { get; set; }

    /// <summary>True for a word of which any number can take the place of the positional arguments.</summary>
    public Func<string, bool> IsItem { get; set; } = static _ => false;

    /// <summary>Adds the flags. Idempotent.</summary>
    public void AddFlags(IEnumerable<OptionDefinition> options)
    {
        if (_flags.Count > 0)
            return;
        foreach (var option in options)
            AddFlag(option);
    }

    /// <summary>Adds a positional argument after those that were added before.</summary>
    public void AddArgument(OptionDefinition definition)
    {
        var argument = new Argument<string>(definition.Name) { Arity = ArgumentArity.ZeroOrOne };
        _arguments.Add(argument);
        command.Arguments.Add(argument);
    }

    /// <summary>
    /// Reads the flags; gives the positional arguments, or null when an unknown flag leaves open which of them are its values.
    /// </summary>
    public IReadOnlyList<string>? Read(ParseResult parse, IReadOnlyList<string> args, Dictionary<string, RawValue> values, List<ConfigurationProblem> problems)
    {
        foreach (var (definition, flag) in _flags)
        {
            if (parse.GetResult(flag) is not { Implicit: false } result)
                continue;
            var items = result.Tokens.Select(t => t.Value).ToArray();
            if (items.Length > 0 || definition.IsSwitch)
                values[definition.Name] = new RawValue(items.Length > 0 ? items : ["true"], definition.Flag);
            else
                problems.Add(new(definition.Name, definition.Flag, "has no value; expected " + definition.Allowed));
        }

        var rest = _arguments.SelectMany(a => parse.GetResult(a)?.Tokens ?? []).Select(t => t.Value).Concat(parse.UnmatchedTokens).ToList();
        ReadSwitchWords(args, rest, values);
        var unknown = rest.Where(IsFlag).ToArray();
        foreach (var token in unknown.Where(t => !FollowsSecret(parse, t)))
        {
            var flag = token.Split('=', ':', ' ')[0];
            // As in -pPASSWORD.
            if (flag is ['-', not '-', _, ..] && flag.Skip(2).Any(c => !char.IsAsciiLetterLower(c) && c is not ('.' or '-')))
                flag = flag[..2];
            var value = token.Length > flag.Length ? token[(flag.Length + 1)..] : rest.SkipWhile(t => t != token).Skip(1).Take(1).FirstOrDefault(t => !IsFlag(t));
            var hint = FlagHints.For(flag, value is null ? null : Secrets.Hide(value), [.. _flags.Select(f => f.Definition.Flag)]);
            problems.Add(ConfigurationProblem.UnknownKey(flag, "", hint == flag ? $"{flag} and its value as separate arguments" : hint));
        }

        if (unknown.Length > 0 && unknown.All(t => FollowsSecret(parse, t)))
            problems.Add(AfterSecret);

        var words = rest.Where(t => !IsFlag(t)).ToArray();
        var surplus = (words.Any(IsItem) ? words.Where(word => !IsItem(word)) : words.Skip(_arguments.Count)).ToArray();
        if (ListArgument is not null && surplus is ["http" or "tcp", ..] && Habits.AgentLine(surplus) is { } line)
        {
            problems.Add(new(surplus[0], Source, $"unexpected argument; did you mean {Secrets.Hide(line)}?"));
            return null;
        }

        foreach (var token in surplus)
        {
            if (unknown.Length == 0 && _flags.Count > 0 && Habits.IsYamlFile(token) && Secrets.Hide(token) is var file)
                problems.Add(new(file, Source, $"unexpected argument; to load options from a file, use --config {file}"));
            // A word without an address in it may be the value of a switch.
            else if (ListArgument is { } list && unknown.Length == 0 && (token.AsSpan().ContainsAny('/', ':') || token.All(char.IsAsciiDigit)))
                values[list] = new RawValue([.. values.GetValueOrDefault(list).Items ?? [], token], Source);
            else if (Unexpected(parse, token, isCertain: unknown.Length == 0) is { } problem)
                problems.Add(problem);
        }

        return unknown.Length > 0 ? null : rest;
    }

    private void AddFlag(OptionDefinition option)
    {
        // A switch takes the next word only if that is true or false, so that it can stand before an argument.
        Option flag = option.IsSwitch
            ? new Option<bool>(option.Flag) { Arity = ArgumentArity.ZeroOrOne }
            : new Option<string[]>(option.Flag) { Arity = ArgumentArity.ZeroOrMore };
        _flags.Add((option, flag));
        command.Options.Add(flag);
    }

    // "--proxy.proxy-protocol maybe" leaves "maybe" over; what an unknown flag leaves over may be its value.
    private ConfigurationProblem? Unexpected(ParseResult parse, string token, bool isCertain)
    {
        if (token.StartsWith("eyJ", StringComparison.Ordinal))
            return isCertain ? new("a token", Source, "unexpected argument; put the token directly after its flag, without the 'Bearer' prefix") : null;
        if (FollowsSecret(parse, token))
            return isCertain ? AfterSecret : null;
        var before = FindSwitch(Before(parse, token).LastOrDefault()?.Value);
        token = Secrets.LooksRandom(token) ? Secrets.Mask : Secrets.Hide(token);
        return before is { } option
            ? new(option.Name, option.Flag, $"'{token}' is not valid; expected {option.Allowed}")
            : isCertain
                ? new(token, Source, ListArgument is null ? "unexpected argument" : "unexpected argument; specify an endpoint as ID/ADDRESS, "
                    + "such as my-endpoint/4000")
                : null;
    }

    // The library gives a switch only true or false, and treats any other value as an argument.
    // A value after = or : is the switch's. So is a following yes, no, on or off, unless an argument can take it.
    private void ReadSwitchWords(IReadOnlyList<string> args, List<string> rest, Dictionary<string, RawValue> values)
    {
        var words = args.TakeWhile(word => word != "--").ToArray();
        foreach (var word in words)
        {
            if (word.Split(['=', ':'], 2) is [var flag, var value] && FindSwitch(flag) is { } option)
                Take(option, value);
        }

        foreach (var (flag, value) in words.Zip(words.Skip(1)))
        {
            if (rest.Count > _arguments.Count && FindSwitch(flag) is { } option && OptionTypes.Switch.TryParse(value, out _))
                Take(option, value);
        }

        void Take(OptionDefinition option, string value)
        {
            if (!bool.TryParse(value, out _) && rest.Remove(value))
                values[option.Name] = new RawValue([value], option.Flag);
        }
    }

    private OptionDefinition? FindSwitch(string? flag) => _flags.Find(f => f.Definition.IsSwitch && f.Definition.Flag == flag).Definition;

    // A secret with a space in it comes as several words. A word with two dashes is rather a misspelt flag.
    private bool FollowsSecret(ParseResult parse, string token) =>
        !token.StartsWith("--", StringComparison.Ordinal) && token.Length > (IsFlag(token) ? 2 : 0)
        && Before(parse, token).LastOrDefault(t => t.Type == TokenType.Option || t.Value.StartsWith("--", StringComparison.Ordinal)) is { } flag
        && _flags.Exists(f => f.Definition.IsSecret && f.Definition.Flag == flag.Value);

    private static IEnumerable<Token> Before(ParseResult parse, string token) => parse.Tokens.TakeWhile(t => t.Type != TokenType.Argument || t.Value != token);

    private static bool IsFlag(string token) => token.Length > 1 && token[0] == '-' && !char.IsAsciiDigit(token[1]);
}
