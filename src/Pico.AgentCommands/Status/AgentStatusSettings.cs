using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.AgentCommands.Status;

/// <summary>Everything that can be set on <c>pico-agent status</c>.</summary>
internal sealed class AgentStatusSettings
{
    /// <summary>The options of the command.</summary>
    public static OptionSet<AgentStatusSettings> Definitions { get; } = new OptionSet<AgentStatusSettings>()
        .Add(
            "bind-addr", OptionTypes.OptionalAddress, s => s.BindAddress, (s, v) => s.BindAddress = v,
            "The --bind-addr of an agent not created by 'pico-agent install'.")
        .Add(
            "status-socket", SharedOptions.File, s => s.StatusSocket, (s, v) => s.StatusSocket = v,
            "The --status-socket of an agent not created by 'pico-agent install'.")
        .Add("json", OptionTypes.Switch, s => s.PrintsJson, (s, v) => s.PrintsJson = v, "Print each agent's response as JSON.");

    /// <summary>The installed agent to query, or empty for all.</summary>
    public string Name { get; set; } = "";

    /// <summary>The <c>--bind-addr</c> of the agent to query, or empty.</summary>
    public string BindAddress { get; set; } = "";

    /// <summary>The status socket of the agent to query, or empty.</summary>
    public string StatusSocket { get; set; } = "";

    public bool PrintsJson { get; set; }
}
