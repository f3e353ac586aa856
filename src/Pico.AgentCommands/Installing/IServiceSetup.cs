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

    /// <summary>Denies other users access to keys that an administrator has put beside the agent, even if the installation then fails.</summary>
    void ProtectExistingFiles()
    {
    }

    /// <summary>Returns a message for each configured file that the administrator can use, but the less privileged service cannot.</summary>
    List<string> FindProblems(AgentSettings settings);

    /// <summary>Returns a warning if the service works on this machine, but with weaker guarantees; otherwise null.</summary>
    string? FindWarning(AgentSettings settings) => null;

    /// <summary>A file that installing <paramref name="config"/> would replace, and that <c>install</c> has not written; null if there is none.</summary>
    string? FindForeignFile(byte[] config);

    Task<bool> IsRunningAsync();

    Task<bool> StartsAtBootAsync();

    /// <summary>Stores the secret that this machine has made, where no other user can read it.</summary>
    Task WriteSecretAsync(string path, byte[] secret);

    /// <summary>Writes only the configuration, and backs up the <paramref name="previous"/> one, if there is one.</summary>
    Task WriteConfigAsync(byte[] config, byte[]? previous);

    /// <summary>
    /// Completes the installation without a restart, if the service certainly runs with this program, <paramref name="config"/> and the files that it names.
    /// Otherwise changes nothing, and returns false.
    /// </summary>
    Task<bool> TryKeepRunningAsync(AgentSettings settings, byte[] config) => Task.FromResult(false);

    /// <summary>
    /// Writes the files and a copy of this program, starts the agent anew, and waits until <paramref name="isStarted"/> holds.
    /// It backs up the <paramref name="previous"/> configuration, if there is one. If anything fails, it puts back what was there before.
    /// </summary>
    Task<AgentState> InstallAsync(AgentSettings settings, byte[] config, byte[]? previous, Predicate<AgentState> isStarted);

    /// <summary>Ends all connections at once, stops the agent, and keeps it from starting at boot.</summary>
    Task EndAccessAsync();

    /// <summary>Ends all access, and removes the agent's files. It also removes what an interrupted run has left.</summary>
    Task RemoveAsync();
}
