using Pico.Configuration.Commands;

namespace Pico.AgentCommands;

/// <summary><c>probe</c>: the agent's liveness and readiness as an exit code.</summary>
internal static class ProbeVerb
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    // The kubelet runs a postStart hook as soon as it has started the container, and kills the container if the hook fails.
    // So the probe gives a starting agent this long to open its port.
    private static readonly TimeSpan StartTime = TimeSpan.FromSeconds(3);

    /// <summary>Creates the <c>probe</c> command for <paramref name="program"/>.</summary>
    public static Verb Create(string program) => new Verb<ProbeSettings>(
        new VerbText
        {
            Name = "probe",
            Summary = "Exit with 0 if the agent on this host is running (or ready, with --ready).",
            Details =
                "Checks the agent at --bind-addr. Use it as an exec probe where the agent's port cannot be reached from outside, as in a "
                + "service mesh. A draining agent passes. A starting agent has 3 s to open its port.",
            Examples =
            [
                ("In a container where the agent runs with --bind-addr :8004 or PICO_BIND_ADDR", $"{program} probe"),
                ("Check whether an agent on another port is ready", $"{program} probe --ready --bind-addr :9004"),
            ],
            Docs = "docs/sidecars.md, docs/configuration.md",
        },
        () => ProbeSettings.Definitions,
        (settings, context) => OwnPort.AskAsync(
            settings.BindAddress, settings.AsksReadiness ? "GET /ready?for=kubelet" : "GET /health", Timeout, "answered", context, StartTime));
}
