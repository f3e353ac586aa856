using Pico.Configuration.Commands;

namespace Pico.AgentCommands;

/// <summary><c>drain</c>: asks the agent on this host (in this pod) to drain, and waits.</summary>
internal static class DrainVerb
{
    /// <summary>Makes the verb for <paramref name="program"/>.</summary>
    public static Verb Create(string program) => new Verb<DrainSettings>(
        new VerbText
        {
            Name = "drain",
            Summary = "Drain the agent on this host and wait until it finishes.",
            Details =
                "Tells the agent at --bind-addr to withdraw its endpoints. Returns when requests in flight have finished, as "
                + "a preStop hook requires. The agent exits five seconds later unless it is stopped first.",
            Examples =
            [
                ("In a container where the agent runs with --bind-addr :8004 or PICO_BIND_ADDR", $"{program} drain"),
                ("Drain an agent on another port, waiting up to a minute", $"{program} drain --bind-addr :9004 --timeout 1m"),
            ],
            Docs = "docs/sidecars.md, docs/configuration.md",
        },
        () => DrainSettings.Definitions,
        (settings, context) => OwnPort.AskAsync(settings.BindAddress, "POST /drain", settings.Timeout, "drained", context));
}
