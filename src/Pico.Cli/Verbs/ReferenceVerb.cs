using Pico.AgentCommands;
using Pico.Configuration.Commands;
using Pico.Configuration.Reference;
using Pico.Options.Definitions;

namespace Pico.Cli.Verbs;

/// <summary><c>pico reference</c>, for <c>make docs</c>: prints the commands of docs/configuration.md.</summary>
internal static class ReferenceVerb
{
    public static Verb Create(Func<IEnumerable<Verb>> verbs) => new Verb<NoOptions>(
        new VerbText
        {
            Name = "reference",
            Summary = "Print the options reference, in Markdown.",
            Details = "Prints the command sections of docs/configuration.md from the option definitions.",
            Examples = [("Save to a file", "pico reference > commands.md")],
            Docs = "docs/configuration.md",
        },
        () => new OptionSet<NoOptions>(),
        (_, context) =>
        {
            context.Out.Write(ReferencePage.Write(("pico", verbs()), ("pico-agent", AgentVerbs.Create("pico-agent"))));
            return Task.FromResult(ExitCode.Clean);
        },
        hidden: true);

    private sealed class NoOptions;
}
