using Pico.Configuration.Commands;
using Pico.Options.Definitions;

namespace Pico.AgentCommands.Installing;

/// <summary><c>uninstall</c>: removes all that <c>install</c> has set up for one agent.</summary>
internal static class UninstallVerb
{
    public static Verb Create(string program) => new Verb<Settings>(
        new VerbText
        {
            Name = "uninstall",
            Summary = "Stop an installed agent, and remove it with its configuration and secret.",
            Details =
                "Cuts off all access immediately, like 'stop'. Then removes the service pico-agent@NAME, its binary, its configuration and its secret. Its "
                + "journal entries are kept. Requires root. On Windows, run as administrator; the agent's whole folder is removed, including logs.",
            Examples = [("Undo 'install acme.yaml'", $"{program} uninstall acme")],
            Docs = "docs/customer-guide.md",
        },
        () => new OptionSet<Settings>(),
        (settings, context) => RunAsync(InstalledAgent.Named(settings.Name), context))
        .Argument("agent", InstalledAgent.NameType, s => s.Name, (s, v) => s.Name = v, "The name of an installed agent.");

    private static async Task<int> RunAsync(InstalledAgent agent, VerbContext context)
    {
        if (!agent.HasParts)
            return context.Fail(InstalledAgent.Missing(agent.Name));
        var setup = agent.CreateSetup(TimeProvider.System);
        if (setup.FindObstacle() is { } problem)
            return context.Fail(problem);
        await setup.RemoveAsync();
        await context.Out.WriteLineAsync($"{agent.Service} was removed. Also delete the file that you installed from: it may contain the secret.");
        return ExitCode.Clean;
    }

    private sealed class Settings
    {
        public string Name { get; set; } = "";
    }
}
