using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.AgentCommands;

/// <summary>Everything that can be set on <c>pico-agent probe</c>.</summary>
internal sealed class ProbeSettings
{
    /// <summary>The options of the command.</summary>
    public static OptionSet<ProbeSettings> Definitions { get; } = new OptionSet<ProbeSettings>()
        .Add(
            "bind-addr", OptionTypes.Address, s => s.BindAddress, (s, v) => s.BindAddress = v,
            "The agent's --bind-addr.")
        .Add(
            "ready", OptionTypes.Switch, s => s.AsksReadiness, (s, v) => s.AsksReadiness = v,
            "Check readiness instead of liveness.");

    /// <summary>The agent's own port, <c>[host]:port</c>; without a host it is reached on loopback.</summary>
    public string BindAddress { get; set; } = ":8004";

    /// <summary>True asks for readiness, false for liveness.</summary>
    public bool AsksReadiness { get; set; }
}
