using Pico.Configuration.Commands;
using Pico.Configuration.Completion;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.AgentCommands;

/// <summary><c>completion</c>: the script by which a shell completes this program's command lines.</summary>
internal static class CompletionVerb
{
    private static readonly OptionType<string> Shell = OptionTypes.Choice<string>(("bash", "bash"), ("zsh", "zsh"), ("fish", "fish"));

    /// <summary>Makes the verb for <paramref name="program"/>.</summary>
    public static Verb Create(string program) => new Verb<Chosen>(
        new VerbText
        {
            Name = "completion",
            Summary = "Print the completion script for bash, zsh or fish.",
            Details =
                "Prints a shell script that completes commands, options, values, files and server-side names. Each completion runs this binary, which "
                + "waits at most a second for the server. See --help for how to load the script.",
            Examples =
            [
                ("For bash; add it to ~/.bashrc to make it permanent", $"source <({program} completion bash)"),
                ("For zsh, after compinit", $"source <({program} completion zsh)"),
                ("For fish", $"{program} completion fish | source"),
            ],
            Docs = "docs/configuration.md",
        },
        () => new OptionSet<Chosen>(),
        (chosen, context) =>
        {
            context.Out.Write(chosen.Shell switch
            {
                "bash" => CompletionScripts.Bash(program),
                "zsh" => CompletionScripts.Zsh(program),
                _ => CompletionScripts.Fish(program),
            });
            return Task.FromResult(ExitCode.Clean);
        })
        .Argument("shell", Shell, c => c.Shell, (c, v) => c.Shell = v, "bash, zsh or fish.");

    private sealed class Chosen
    {
        public string Shell { get; set; } = "bash";
    }
}
