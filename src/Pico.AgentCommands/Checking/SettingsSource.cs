namespace Pico.AgentCommands.Checking;

/// <summary>Where the reader of a check configures the agent. Advice names the settings as they are called there.</summary>
internal enum SettingsSource
{
    /// <summary>A configuration file.</summary>
    File,

    /// <summary>Flags or environment variables.</summary>
    Flags,

    /// <summary>The chart's values: the check runs in <c>helm test</c>.</summary>
    Chart,
}
