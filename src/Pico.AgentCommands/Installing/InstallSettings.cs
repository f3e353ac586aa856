using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.AgentCommands.Installing;

/// <summary>What <c>install</c> does if the new file would give the vendor more access.</summary>
internal enum IfWider
{
    /// <summary>Asks at a terminal. Without one it refuses.</summary>
    Ask,

    /// <summary>Installs without asking.</summary>
    Install,

    /// <summary>Changes nothing, and fails.</summary>
    Refuse,
}

/// <summary>Everything that can be set on <c>pico-agent install</c>.</summary>
internal sealed class InstallSettings
{
    /// <summary>The options of the command.</summary>
    public static OptionSet<InstallSettings> Definitions { get; } = new OptionSet<InstallSettings>()
        .Add(
            "force", OptionTypes.Switch, s => s.IsForced, (s, v) => s.IsForced = v,
            "Install even if a check fails, such as when a service starts later. The agent keeps trying.")
        .Add(
            "replace", OptionTypes.Switch, s => s.Replaces, (s, v) => s.Replaces = v,
            "Replace an agent with the same name even if the file specifies another server.")
        .Add(
            "if-wider", OptionTypes.Choice(("ask", IfWider.Ask), ("install", IfWider.Install), ("refuse", IfWider.Refuse)),
            s => s.IfWider, (s, v) => s.IfWider = v,
            "What to do if installing would widen access, use a new local file or start a stopped service. 'refuse' fails; "
            + "'install' proceeds; 'ask' prompts or, without a terminal, fails.");

    /// <summary>The agent's configuration.</summary>
    public string File { get; set; } = "";

    /// <summary>Whether to install even if the check fails.</summary>
    public bool IsForced { get; set; }

    /// <summary>Whether to replace an installed agent that uses other servers.</summary>
    public bool Replaces { get; set; }

    public IfWider IfWider { get; set; }
}
