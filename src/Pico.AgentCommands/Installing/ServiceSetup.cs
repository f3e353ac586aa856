using System.Runtime.Versioning;
using System.Text;
using Pico.AgentCommands.Status;

namespace Pico.AgentCommands.Installing;

/// <summary>Sets up, replaces and removes the service of one agent. No signal stops it halfway.</summary>
[SupportedOSPlatform("linux")]
internal sealed class ServiceSetup(InstalledAgent agent, TimeProvider time)
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    // An agent that has not ended by then hangs.
    private static readonly TimeSpan HaltTimeout = AgentVerb.HaltTimeout + TimeSpan.FromSeconds(3);

    // The unit that is installed bounds its stop. Its grace period is not known here.
    private static readonly TimeSpan LongestStop = TimeSpan.FromHours(1);

    /// <summary>What the agent says now; null if it does not run.</summary>
    public Task<AgentState?> AskAsync() => AgentState.TryAskAsync(agent.StatusSocket, CancellationToken.None);

    /// <summary>
    /// Writes the files and a copy of this program, starts the agent anew, and waits until <paramref name="isStarted"/> holds.
    /// It keeps the <paramref name="previous"/> configuration, if there is one.
    /// If anything fails, it puts back what was there before, and throws <see cref="IOException"/>.
    /// </summary>
    public async Task<AgentState> InstallAsync(byte[] config, byte[]? previous, string unit, bool wantsBbr, Predicate<AgentState> isStarted)
    {
        var wasInstalled = File.Exists(agent.Unit);
        var wasEnabled = await Machine.TrySystemctlAsync($"is-enabled {agent.Service}");
        var wasActive = await Machine.TrySystemctlAsync($"is-active {agent.Service}");
        var changes = new FileChanges();
        var isRestarted = false;
        try
        {
            changes.Write(agent.Program, await File.ReadAllBytesAsync(Environment.ProcessPath!), FileChanges.Executable);
            WriteConfig(changes, config, previous);
            changes.Write(agent.Unit, Encoding.UTF8.GetBytes(unit), FileChanges.Public);
            if (wantsBbr && await Machine.TryLoadBbrAsync())
                changes.Write(agent.Modules, Encoding.UTF8.GetBytes(Machine.BbrModule + "\n"), FileChanges.Public);
            await Machine.SystemctlAsync($"enable {agent.Service}"); // this also makes systemd read the unit again
            isRestarted = true;
            await Machine.SystemctlAsync($"restart {agent.Service}", LongestStop);
            var state = await WaitAsync(isStarted);
            LinkCommand();
            return state;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // An agent that the administrator has stopped must not come back with its earlier file.
            if (!wasEnabled)
                await Machine.TrySystemctlAsync($"disable {agent.Service}");
            if (isRestarted && !wasActive)
                await StopAsync();
            changes.Undo();
            await TidyAsync();
            if (isRestarted && wasActive)
                await Machine.SystemctlAsync($"restart {agent.Service}", LongestStop);
            throw new IOException($"{e.Message}\n{(wasInstalled ? "The earlier program and file are in place again." : "Nothing is installed.")}", e);
        }
    }

    /// <summary>Writes only the configuration, and keeps the <paramref name="previous"/> one, if there is one.</summary>
    public void WriteConfig(FileChanges changes, byte[] config, byte[]? previous)
    {
        if (previous is not null)
            changes.Write(agent.PreviousConfig, previous, FileChanges.Private);
        changes.Write(agent.Config, config, FileChanges.Private);
    }

    /// <summary>Ends all connections at once, stops the agent, and keeps it from starting at boot. Throws <see cref="IOException"/> if that fails.</summary>
    public async Task EndAccessAsync()
    {
        // First, since this command may run in a session through the agent, and end with it. The last step says if it has failed.
        await Machine.TrySystemctlAsync($"disable --no-reload {agent.Service}");

        // The stop sends SIGTERM, and keeps systemd from starting the agent again. Agents of every release end at a second signal.
        // That one is another, since the kernel makes one of two equal signals that wait.
        await Machine.SystemctlAsync($"stop --no-block {agent.Service}");
        await Machine.TrySystemctlAsync($"kill --signal=SIGINT {agent.Service}");
        var stopping = StopAsync();
        await stopping.WaitAsync(HaltTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!stopping.IsCompleted)
            await Machine.TrySystemctlAsync($"kill --signal=SIGKILL {agent.Service}");
        await stopping;
        await Machine.SystemctlAsync($"disable {agent.Service}");
    }

    /// <summary>Ends all access, and removes the agent's files. It also removes what an interrupted run has left.</summary>
    public async Task RemoveAsync()
    {
        if (File.Exists(agent.Unit))
            await EndAccessAsync();

        foreach (var file in agent.Files.Where(File.Exists))
            File.Delete(file);
        if (Directory.Exists($"{agent.Unit}.d"))
            Directory.Delete($"{agent.Unit}.d", recursive: true);
        LinkCommand();
        await TidyAsync();
    }

    private async Task StopAsync()
    {
        await Machine.SystemctlAsync($"stop {agent.Service}", LongestStop);
        await Machine.TrySystemctlAsync($"reset-failed {agent.Service}");
    }

    private static Task TidyAsync()
    {
        foreach (var folder in (string[])[InstalledAgent.PreviousFolder, InstalledAgent.Folder])
        {
            if (Directory.Exists(folder) && Directory.GetFileSystemEntries(folder).Length == 0)
                Directory.Delete(folder);
        }

        return Machine.SystemctlAsync("daemon-reload");
    }

    private async Task<AgentState> WaitAsync(Predicate<AgentState> isStarted)
    {
        var began = time.GetTimestamp();
        while (time.GetElapsedTime(began) < StartTimeout)
        {
            if (await AskAsync() is { } state && isStarted(state))
                return state;
            await Task.Delay(PollInterval, time);
        }

        var journal = await Machine.ReadJournalAsync(agent.Service);
        throw new IOException($"{agent.Service} has not registered its endpoints within {StartTimeout.TotalSeconds} s. Its last lines:\n{journal}");
    }

    /// <summary>Lets the command lead to this agent's program, or else to another's. A file or link that somebody else has put there stays.</summary>
    private void LinkCommand()
    {
        var link = new FileInfo(InstalledAgent.Command);
        var isOurs = link.LinkTarget is { } target ? target.StartsWith($"{InstalledAgent.Command}@", StringComparison.Ordinal) : !link.Exists;
        if (!isOurs)
            return;
        if (link.LinkTarget is not null)
            link.Delete();
        if (Array.Find([agent, .. InstalledAgent.All()], other => File.Exists(other.Program)) is { } installed)
            File.CreateSymbolicLink(InstalledAgent.Command, installed.Program);
    }
}
