using System.Runtime.Versioning;
using Pico.Configuration.Commands;
using Pico.Options.Definitions;

namespace Pico.AgentCommands.Installing;

/// <summary><c>stop</c>: ends all access through one installed agent at once, and keeps its files.</summary>
internal static class StopVerb
{
    /// <summary>Makes the verb for <paramref name="program"/>.</summary>
    public static Verb Create(string program) => new Verb<Settings>(
        new VerbText
        {
            Name = "stop",
            Summary = "End all access through an installed agent at once, and keep its files.",
            Details =
                "Ends the open connections of the service pico-agent@NAME, stops it, and keeps it from starting at boot. systemctl stop, in contrast, "
                + "lets the agent serve on while requests are running. To let the vendor in again: systemctl enable --now pico-agent@NAME. It needs root.",
            Examples = [("End the access that install acme.yaml has opened", $"{program} stop acme")],
            Docs = "docs/customers.md",
        },
        () => new OptionSet<Settings>(),
        (settings, context) => OperatingSystem.IsLinux() ? RunAsync(new(settings.Name), context) : Task.FromResult(context.Fail(Machine.NoSystemd)))
        .Argument("agent", InstalledAgent.NameType, s => s.Name, (s, v) => s.Name = v, "The name of an installed agent.");

    [SupportedOSPlatform("linux")]
    private static async Task<int> RunAsync(InstalledAgent agent, VerbContext context)
    {
        if (!File.Exists(agent.Unit))
            return context.Fail(InstalledAgent.Missing(agent.Name));
        if (Machine.Problem is { } problem)
            return context.Fail(problem);
        await new ServiceSetup(agent, TimeProvider.System).EndAccessAsync();
        await context.Out.WriteLineAsync($"{agent.Service} is stopped, and its connections have ended. It does not start at boot.");
        await context.Out.WriteLineAsync($"To let the vendor in again: sudo systemctl enable --now {agent.Service}");
        return ExitCode.Clean;
    }

    private sealed class Settings
    {
        public string Name { get; set; } = "";
    }
}
