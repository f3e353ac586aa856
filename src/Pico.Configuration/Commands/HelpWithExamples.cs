using System.CommandLine;
using System.CommandLine.Invocation;
using Pico.Options.Definitions;

namespace Pico.Configuration.Commands;

/// <summary>Help that teaches: what the verb does, its options, then examples and where to read on.</summary>
/// <param name="program">The executable's name.</param>
/// <param name="description">What the executable is.</param>
/// <param name="verbs">Its verbs, without those below another.</param>
/// <param name="sections">How they are grouped.</param>
internal sealed class HelpWithExamples(string program, string description, IReadOnlyList<Verb> verbs, IReadOnlyList<HelpSection> sections)
    : SynchronousCommandLineAction
{
    // A longer list of choices stands in the description.
    private const int MaxChoicesBesideFlag = 24;

    private static readonly (string, string) HelpRow = ("-?, -h, --help", "Show help and usage information");

    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        var page = HelpLayout.For(parseResult.InvocationConfiguration.Output);
        if (verbs.SelectMany(v => v.Below.Prepend(v)).FirstOrDefault(v => v.Command == parseResult.CommandResult.Command) is { } verb)
            WriteVerb(page, verb, showAll: parseResult.Tokens.Any(t => t.Value is "all" or "--all"));
        else
            WriteProgram(page);
        return ExitCode.Clean;
    }

    private void WriteProgram(HelpLayout page)
    {
        page.WriteSection("Description:", description);
        page.WriteSection("Usage:", $"{program} [command] [options]");
        foreach (var section in sections)
            page.WriteSection($"{section.Title}:", List(section.Verbs.Select(name => verbs.Single(verb => verb.Text.Name == name))));
        page.WriteSection("Commands:", List(verbs.ExceptBy(sections.SelectMany(section => section.Verbs), verb => verb.Text.Name)));
        page.WriteSection("Options:", [HelpRow, ("--version", "Show version information")]);
        page.WriteText($"Run '{program} <command> --help' for details and examples. Documentation: README.md and docs/.");
    }

    private void WriteVerb(HelpLayout page, Verb verb, bool showAll)
    {
        var common = verb.Text.CommonOptions;
        var rare = verb.Options.Where(option => !showAll && common.Count > 0 && !common.Contains(option.Name)).ToArray();
        var arguments = verb.Arguments.Reverse().Aggregate("", (later, argument) => $" [<{argument.Name}>{later}]");
        page.WriteSection("Description:", verb.Text.Details);
        page.WriteSection("Usage:", $"{program} {verb.Path}{arguments}{(verb.Below.Count > 0 ? " [command]" : "")} [options]");
        page.WriteSection("Arguments:", [.. verb.Arguments.Select(argument => ($"<{argument.Name}>", argument.Description))]);
        page.WriteSection("Options:", [.. verb.AllOptions.Except(rare).Select(Describe), HelpRow]);
        page.WriteSection("Commands:", List(verb.Below));
        if (rare.Length > 0)
            page.WriteText($"'{program} {verb.Path} --help all' shows {rare.Length} more options.");
        if (verb.Options.Any())
        {
            page.WriteText(
                "Every option can also be set in the environment (--log.level is PICO_LOG_LEVEL) or in the --config file (as 'log: {level: debug}'). "
                + "Flags override the environment, which overrides the file.");
            page.WriteWhole();
        }

        page.WriteWhole("Examples:");
        foreach (var (what, commandLine) in verb.Text.Examples)
        {
            page.WriteText(what, "  # ");
            page.WriteWhole($"  {commandLine}");
        }

        page.WriteWhole();
        page.WriteText($"Documentation: {verb.Text.Docs}");
    }

    private static (string, string)[] List(IEnumerable<Verb> commands) => [.. commands.Where(v => !v.IsHidden).Select(v => (v.Text.Name, v.Text.Summary))];

    private static (string, string) Describe(OptionDefinition option)
    {
        if (option.IsSwitch)
            return (option.Flag, option.Description);
        var isLong = option.Choices.Count > 0 && option.TypeName.Length > MaxChoicesBesideFlag;
        var choices = isLong ? $" One of {string.Join(", ", option.Choices)}." : "";
        var byDefault = option.DefaultText.Length > 0 ? $" [default: {option.DefaultText}]" : "";
        return ($"{option.Flag} <{(isLong ? "choice" : option.TypeName)}>", option.Description + choices + byDefault);
    }
}
