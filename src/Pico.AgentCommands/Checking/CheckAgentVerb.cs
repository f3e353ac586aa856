using Pico.Agent;
using Pico.Agent.Local;
using Pico.AgentCommands.Installing;
using Pico.AgentCommands.Status;
using Pico.Configuration.Commands;

namespace Pico.AgentCommands.Checking;

/// <summary><c>check</c>: tries all that <c>agent</c> would need with the same options, and names the step that fails.</summary>
internal static class CheckAgentVerb
{
    public static Verb Create(string program) => new Verb<AgentSettings>(
        new VerbText
        {
            Name = "check",
            Summary = "Test connectivity to the server and to each service, and report the step that fails.",
            Details =
                "Accepts the agent's options, and checks the server's name, TCP, the proxy, TLS, WebSocket, the credential, each endpoint's permission and "
                + "each service. It changes nothing and receives no traffic, so it can run alongside a running agent. It first lists the files and "
                + "health checks that --config specifies and, in a terminal, prompts before using any not already in effect. Without a terminal, it "
                + "uses no new file unless a flag names it. It exits with 1 if a step fails, "
                + "or if a running agent's configuration has changed since it started.",
            Examples =
            [
                ("Check a file before installing it", $"{program} check --config acme.yaml"),
                ("Check an installed agent's file, as root", $"{program} check --config /etc/pico-agent/acme.yaml"),
            ],
            CommonOptions = ["endpoints", "server", "server-tls.ca-file", "http-proxy", "token-file"],
            Docs = "docs/customer-guide.md",
        },
        () => AgentSettings.Definitions,
        RunAsync)
        .ListArgument("endpoints");

    private static async Task<int> RunAsync(AgentSettings settings, VerbContext context)
    {
        foreach (var warning in context.Warnings)
            context.Warn(warning.ToString());
        // Use the secret that install generated for this file, as the installed service would.
        var config = context.ConfigFile is { } file ? new AgentConfig(file, settings, InstalledAgent.OfFile(file)) : null;
        if (config?.SecretFile is { } secret)
            settings.Agent.TokenFile = secret.Path;
        try
        {
            if (config is not null && !await CheckConsent.AskAsync(config, context, InstalledAgent.All))
                return context.Fail("nothing was checked");
            var report = await AgentCheck.RunAsync(settings, context.Out, TimeProvider.System, context.Stopping, SourceOf(settings, context));
            if (context.ConfigFile is { } checkedFile)
                await CompareWithRunningAsync(Path.GetFullPath(checkedFile), settings, report, context);
            return report.Failed.Count == 0 ? ExitCode.Clean : ExitCode.Failure;
        }
        catch (AgentConfigurationException e)
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }
        catch (OperationCanceledException)
        {
            return context.Fail("stopped before all steps were checked");
        }
    }

    private static SettingsSource SourceOf(AgentSettings settings, VerbContext context)
    {
        if (context.ConfigFile is not null)
            return SettingsSource.File;
        // The chart's test is a pod that checks no endpoints.
        var isInPod = Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not null;
        return isInPod && settings.EndpointsFile == "/dev/null" ? SettingsSource.Chart : SettingsSource.Flags;
    }

    /// <summary>
    /// Reports whether the running agent has loaded this file's content.
    /// A difference fails the check only for the agent's own file, not for an uninstalled copy.
    /// </summary>
    private static async Task CompareWithRunningAsync(string file, AgentSettings settings, CheckReport report, VerbContext context)
    {
        var installed = InstalledAgent.OfFile(file) is { IsInstalled: true } named ? named : null;
        var state = await AgentState.TryAskAsync(installed?.StatusSocket ?? settings.Agent.StatusSocket, context.Stopping);
        if (state?.Config?.Digest is not { } digest)
        {
            if (installed is not null)
                report.Note(CheckStep.InForce, $"unknown: {installed.Service} is not running, or only root can query it");
            return;
        }

        var who = installed?.Service ?? "the agent";
        var remedy = installed is null ? "Restart the agent with this file" : FileInForce.HowToApply(installed, file);
        if (digest == ConfigDigest.Of(context.ConfigContent.Span))
            report.Pass(CheckStep.InForce, $"{who} is running with this file");
        else if (file == (installed?.Config ?? state.Config?.File))
            report.Fail(
                CheckStep.InForce, $"{who} is still using an earlier version of this file, so the results above may not apply to the running agent", remedy);
        else
            report.Note(CheckStep.InForce, $"{who} is running with a different file. {remedy}");
    }
}
