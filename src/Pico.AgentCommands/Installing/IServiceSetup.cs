using Pico.AgentCommands.Status;

namespace Pico.AgentCommands.Installing;

/// <summary>
/// Sets up, replaces and removes the service of one agent, with this system's service manager. No signal stops a step halfway.
/// A step that fails throws <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.
/// </summary>
internal interface IServiceSetup
{
    /// <summary>Why this process cannot set up or remove services; null if it can.</summary>
    string? FindObstacle();

    /// <summary>Keeps other users from the keys that an administrator has put beside the agent, even if the installation then fails.</summary>
    void ProtectExistingFiles()
    {
    }

    /// <summary>The files of a configuration that an administrator could use in the check, but the service could not. A message for each.</summary>
    List<string> FindProblems(AgentSettings settings);

    /// <summary>What the service cannot promise on this machine, although it works; null if there is nothing.</summary>
    string? FindWarning(AgentSettings settings) => null;

    /// <summary>A file that installing <paramref name="config"/> would replace, and that <c>install</c> has not written; null if there is none.</summary>
    string? FindForeignFile(byte[] config);

    /// <summary>True if the service runs.</summary>
    Task<bool> IsRunningAsync();

    /// <summary>True if the service starts at each boot.</summary>
    Task<bool> StartsAtBootAsync();

    /// <summary>Stores the secret that this machine has made, where no other user can read it.</summary>
    Task WriteSecretAsync(string path, byte[] secret);

    /// <summary>Writes only the configuration, and keeps the <paramref name="previous"/> one, if there is one.</summary>
    Task WriteConfigAsync(byte[] config, byte[]? previous);

    /// <summary>
    /// Writes the files and a copy of this program, starts the agent anew, and waits until <paramref name="isStarted"/> holds.
    /// It keeps the <paramref name="previous"/> configuration, if there is one. If anything fails, it puts back what was there before.
    /// </summary>
    Task<AgentState> InstallAsync(AgentSettings settings, byte[] config, byte[]? previous, Predicate<AgentState> isStarted);

    /// <summary>Ends all connections at once, stops the agent, and keeps it from starting at boot.</summary>
    Task EndAccessAsync();

    /// <summary>Ends all access, and removes the agent's files. It also removes what an interrupted run has left.</summary>
    Task RemoveAsync();
}
