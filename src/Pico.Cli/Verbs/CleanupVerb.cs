using Pico.AgentCommands.Logs;
using Pico.Cli.Settings;
using Pico.Configuration.Commands;
using Pico.Kubernetes.Controller;

namespace Pico.Cli.Verbs;

/// <summary><c>pico cleanup</c>: what an uninstallation leaves to do.</summary>
internal static class CleanupVerb
{
    public static Verb Create() => new Verb<CleanupSettings>(
        new VerbText
        {
            Name = "cleanup",
            Summary = "Delete the objects that the Kubernetes controller created.",
            Details =
                "Deletes the controller's Deployments, ServiceAccounts, ConfigMaps, Secrets and Lease, "
                + "and the Services and NetworkPolicies of customers and remote endpoints. These have the label "
                + "app.kubernetes.io/managed-by=pico-controller. Other releases' objects and all of Pico's custom resources are kept. "
                + "Stop the controller first, or specify --controller-deployment; otherwise it recreates the objects. helm uninstall runs this command.",
            Examples =
            [
                ("Before uninstalling Pico without Helm", "pico cleanup --namespace pico --controller-deployment pico-controller"),
                ("For a controller that watches two namespaces", "pico cleanup --namespace pico --watch-namespaces shop,billing"),
            ],
            Docs = "docs/production.md",
        },
        () => CleanupSettings.Definitions,
        RunAsync);

    private static async Task<int> RunAsync(CleanupSettings settings, VerbContext context)
    {
        using var loggers = Logging.Start(settings.Log, context);
        ControllerCleanup cleanup;
        try
        {
            cleanup = new(settings.Controller, settings.Deployment, loggers, TimeProvider.System);
        }
        catch (IOException e)
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }

        using var owned = cleanup;
        using var timeout = new CancellationTokenSource(settings.Timeout, TimeProvider.System);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, context.Stopping);
        try
        {
            var count = await cleanup.RunAsync(either.Token);
            await context.Out.WriteLineAsync($"{count} objects removed");
            return ExitCode.Clean;
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            return Fail($"timed out after {settings.Timeout.TotalSeconds} s; run it again, or increase --timeout");
        }
        catch (Exception e) when (e is IOException or HttpRequestException or TimeoutException)
        {
            return Fail(e.Message);
        }

        int Fail(string message)
        {
            var code = context.Fail(message);
            return settings.IsBestEffort ? ExitCode.Clean : code;
        }
    }
}
