using System.Net;
using Pico.Agent.Local;
using Pico.AgentCommands.Installing;
using Pico.Configuration.Commands;

namespace Pico.AgentCommands.Status;

/// <summary><c>status</c>: asks the agents that run on this machine.</summary>
internal static class AgentStatusVerb
{
    // Unlike /status, this page tests whether the services are reachable.
    private const string Page = "/check";

    public static Verb Create(string program) => new Verb<AgentStatusSettings>(
        new VerbText
        {
            Name = "status",
            Summary = "Show the tunnels, endpoints and traffic of the agents on this host.",
            Details =
                "Queries each installed agent (requires root), or any other agent through its own port. It exits with 0 if each agent is connected, its "
                + "endpoints are registered, their services respond, its files are in effect, and its connection log is being written.",
            Examples =
            [
                ("All installed agents", $"{program} status"),
                ("One agent, for a monitoring script", $"{program} status acme --json"),
                ("An agent that runs with --bind-addr :8004", $"{program} status --bind-addr :8004"),
            ],
            Docs = "docs/customer-guide.md",
        },
        () => AgentStatusSettings.Definitions,
        RunAsync)
        .Argument("agent", InstalledAgent.NameType, s => s.Name, (s, v) => s.Name = v, "The name of an installed agent. Default: all.", required: false);

    private static async Task<int> RunAsync(AgentStatusSettings settings, VerbContext context)
    {
        if (settings is { Name: "", StatusSocket: [_, ..] path })
            return await ShowAsync(StatusSocket.AddressOf(path), null, settings, context);
        if (settings.Name.Length == 0 && OwnPort.AddressOf(settings.BindAddress) is { } address)
            return await ShowAsync(address, null, settings, context);

        var agents = Array.FindAll(InstalledAgent.All(), agent => settings.Name is "" || agent.Name == settings.Name);
        if (agents.Length == 0)
        {
            return context.Fail(
                settings.Name is ""
                    ? "no agent is installed; to query an agent that was started another way, use --status-socket or --bind-addr"
                    : InstalledAgent.Missing(settings.Name));
        }

        if (!Environment.IsPrivilegedProcess)
        {
            return context.Fail(OperatingSystem.IsWindows()
                ? "only an administrator can query an installed agent: start PowerShell with \"Run as administrator\""
                : $"only root can query an installed agent: run {agents[0].CommandLine("status")}");
        }

        var exitCode = ExitCode.Clean;
        foreach (var agent in agents)
        {
            if (!settings.PrintsJson)
                await context.Out.WriteLineAsync($"{"service",-10}{agent.Service}");
            exitCode = Math.Max(exitCode, await ShowAsync(StatusSocket.AddressOf(agent.StatusSocket), agent, settings, context));
        }

        return exitCode;
    }

    private static async Task<int> ShowAsync(EndPoint address, InstalledAgent? agent, AgentStatusSettings settings, VerbContext context)
    {
        try
        {
            var state = await AgentState.AskAsync(address, Page, context.Stopping);
            if (FileInForce.FindDifference(agent, state) is { } difference)
            {
                state.AddProblem(difference);
                // Warn separately, because the JSON comes from the agent, which does not know that its file has changed.
                if (settings.PrintsJson)
                    context.Warn(difference);
            }

            if (settings.PrintsJson)
                await context.Out.WriteAsync(state.Json);
            else
                state.Write(context.Out);
            return state.IsWell ? ExitCode.Clean : ExitCode.Failure;
        }
        catch (IOException e)
        {
            return context.Fail(agent is null ? e.Message : $"{e.Message}. It does not appear to be running: see {agent.Inspect}");
        }
    }
}
