using Pico.AgentCommands;
using Pico.AgentCommands.Logs;
using Pico.Cli.Settings;
using Pico.Configuration.Commands;
using Pico.Configuration.Loading;
using Pico.Kubernetes;
using Pico.Kubernetes.AgentPods;

namespace Pico.Cli.Verbs;

/// <summary><c>pico controller</c>: PicoEndpoints and the injector, in a Kubernetes cluster.</summary>
internal static class ControllerVerb
{
    public static Verb Create() => new Verb<ControllerSettings>(
        new VerbText
        {
            Name = "controller",
            Summary = "Run the Kubernetes controller: reconcile PicoEndpoints and inject agents into annotated pods.",
            Details =
                "Watches Pico's custom resources, configures sidecar agents, runs agents for Services and manages customers' Services. Its webhook "
                + "injects sidecars into pods that request one. One replica is the leader; all replicas serve the webhook.",
            Examples =
            [
                ("In a pod, for all namespaces; agents connect to the servers' Service", "pico controller --agent.server ws://pico-upstream.pico.svc:8001"),
                ("Watch only two namespaces, with namespaced permissions", "pico controller --watch-namespaces shop,billing"),
                ("On a developer's machine, without the webhook", "pico controller --kube-config ~/.kube/config --namespace pico --webhook.bind-addr ''"),
            ],
            Docs = "docs/install.md#adapt-the-chart-to-your-cluster, docs/configuration.md",
        },
        () => ControllerSettings.Definitions,
        RunAsync);

    /// <summary>The agent's options, so that annotations can set them.</summary>
    internal static AgentOptionRules AgentOptions { get; } =
        new(AgentSettings.Definitions.Definitions.Select(d => d.Name).ToHashSet(StringComparer.Ordinal), CheckAgentOption)
        {
            FindDoubts = AgentSettings.FindDoubts,
            FindConflicts = AgentSettings.Definitions.FindConflicts,
            FindNearest = Spelling.Nearest,
        };

    // A sidecar always has a token, and would refuse to start.
    private static string? CheckAgentOption(string name, string value) =>
        AgentSettings.Definitions.Check(name, value) ?? (name == "server" ? SharedOptions.FindImplicitCleartext(value) : null);

    private static async Task<int> RunAsync(ControllerSettings settings, VerbContext context)
    {
        using var loggers = Logging.Start(settings.Log, context);
        if (TlsStart.FindError(loggers) is { } error)
            return context.Fail(error, ExitCode.Usage);
        PicoController controller;
        try
        {
            controller = new(settings.Controller, AgentOptions, loggers, TimeProvider.System);
        }
        catch (IOException e)
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }

        await using (controller)
            await controller.RunAsync(context.Stopping);
        return ExitCode.Clean;
    }
}
