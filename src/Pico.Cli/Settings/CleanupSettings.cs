using Pico.AgentCommands.Logs;
using Pico.Kubernetes.Settings;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Cli.Settings;

/// <summary>Everything that can be set on <c>pico cleanup</c>.</summary>
internal sealed class CleanupSettings
{
    public static OptionSet<CleanupSettings> Definitions { get; } = new OptionSet<CleanupSettings>()
        .Include(ControllerSettings.OfCluster(), s => s.Controller)
        .Include(ControllerSettings.OfSecret(), s => s.Controller.Webhook)
        .Include(ControllerSettings.OfLease(), s => s.Controller.Leadership)
        .Add(
            "controller-deployment", ControllerSettings.Name, s => s.Deployment, (s, v) => s.Deployment = v,
            "The controller's Deployment, scaled to zero first so it cannot recreate objects.", defaultText: "none; assumed to be stopped")
        .Add(
            "timeout", OptionTypes.Duration(TimeSpan.FromSeconds(1)), s => s.Timeout, (s, v) => s.Timeout = v,
            "Overall timeout.")
        .Add(
            "best-effort", OptionTypes.Switch, s => s.IsBestEffort, (s, v) => s.IsBestEffort = v,
            "Report failed deletions, but exit with 0 so the uninstall continues.")
        .Include(LogOptions.Definitions, s => s.Log);

    public ControllerOptions Controller { get; } = new();

    public string Deployment { get; set; } = "";

    public TimeSpan Timeout { get; set; } = TimeSpan.FromMinutes(3);

    public bool IsBestEffort { get; set; }

    public LogOptions Log { get; } = new();
}
