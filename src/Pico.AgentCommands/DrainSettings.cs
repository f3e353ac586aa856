using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.AgentCommands;

/// <summary>Everything that can be set on <c>pico-agent drain</c>.</summary>
internal sealed class DrainSettings
{
    /// <summary>The options of the verb.</summary>
    public static OptionSet<DrainSettings> Definitions { get; } = new OptionSet<DrainSettings>()
        .Add(
            "bind-addr", OptionTypes.Address, s => s.BindAddress, (s, v) => s.BindAddress = v,
            "The agent's --bind-addr.")
        .Add(
            "timeout", OptionTypes.Duration(TimeSpan.FromMilliseconds(10)), s => s.Timeout, (s, v) => s.Timeout = v,
            "How long to wait for the agent.");

    /// <summary>The agent's own port, <c>[host]:port</c>; without a host it is reached on loopback.</summary>
    public string BindAddress { get; set; } = ":8004";

    /// <summary>How long the drain may take. Default 10 minutes, more than pods have.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromMinutes(10);
}
