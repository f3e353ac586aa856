using Pico.Configuration.Commands;
using Pico.Options.Definitions;

namespace Pico.AgentCommands.Installing;

/// <summary><c>stop</c>: ends all access through one installed agent at once, and keeps its files.</summary>
internal static class StopVerb
{
    public static Verb Create(string program) => new Verb<Settings>(
        new VerbText
        {
            Name = "stop",
            Summary = "Immediately cut off all access through an installed agent, but keep its files.",
            Details =
                "Closes the open connections of the service pico-agent@NAME, stops it, and keeps it from starting at boot. By contrast, 'systemctl stop' lets "
                + "the agent keep serving while requests are running. To restore the vendor's access: systemctl enable --now pico-agent@NAME. Requires "
                + "root. On Windows, run as administrator; the output shows how to restore access.",
            Examples = [("Cut off the access granted by 'install acme.yaml'", $"{program} stop acme")],
            Docs = "docs/customer-guide.md",
        },
        () => new OptionSet<Settings>(),
        (settings, context) => RunAsync(InstalledAgent.Named(settings.Name), context))
        .Argument("agent", InstalledAgent.NameType, s => s.Name, (s, v) => s.Name = v, "The name of an installed agent.");

    private static async Task<int> RunAsync(InstalledAgent agent, VerbContext context)
    {
        if (!agent.IsInstalled)
            return context.Fail(InstalledAgent.Missing(agent.Name));
        var setup = agent.CreateSetup(TimeProvider.System);
        if (setup.FindObstacle() is { } problem)
            return context.Fail(problem);
        await setup.EndAccessAsync();
        await context.Out.WriteLineAsync($"{agent.Service} is stopped, and its connections are closed. It will not start at boot.");
        await context.Out.WriteLineAsync($"To restore the vendor's access: {agent.StartAgain}");
        return ExitCode.Clean;
    }

    private sealed class Settings
    {
        public string Name { get; set; } = "";
    }
}
