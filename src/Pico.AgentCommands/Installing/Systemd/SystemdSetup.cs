using System.Runtime.Versioning;
using System.Text;
using Pico.AgentCommands.Status;
using Pico.Tunnel.NetworkPaths;

namespace Pico.AgentCommands.Installing.Systemd;

/// <summary>The service of one agent under systemd.</summary>
[SupportedOSPlatform("linux")]
internal sealed class SystemdSetup(SystemdAgent agent, TimeProvider time) : IServiceSetup
{
    // After a halt (a stop that skips the drain), an agent that takes longer than this to exit is killed.
    private static readonly TimeSpan HaltTimeout = AgentVerb.HaltTimeout + TimeSpan.FromSeconds(3);

    // This limit is generous because the running agent's grace period is unknown here. The installed unit enforces the real time-out.
    private static readonly TimeSpan LongestStop = TimeSpan.FromHours(1);

    // The version is read lazily, because only install depends on it.
    private SystemdVersion Version => field ??= SystemdVersion.FindAsync().GetAwaiter().GetResult();

    public string? FindObstacle() => Machine.Problem;

    public List<string> FindProblems(AgentSettings settings) => Version.Problem is { } problem ? [problem] : ServiceFiles.FindProblems(settings);

    public string? FindWarning(AgentSettings settings) => Version.HasLogLimitPerService || settings.Agent.ConnectionLog.Length == 0
        ? null
        : $"systemd {Version.Number} may drop connection log lines during a burst. To keep them all, set RateLimitBurst=0 in /etc/systemd/journald.conf, "
            + "and run: sudo systemctl restart systemd-journald";

    public string? FindForeignFile(byte[] config) => agent.IsInstalled
        ? File.ReadAllText(agent.Unit).Contains(ServiceUnit.Mark, StringComparison.Ordinal) ? null : agent.Unit
        : FileChanges.FindInTheWay(agent, config, agent.Program, Environment.ProcessPath!);

    public Task<bool> IsRunningAsync() => Machine.TrySystemctlAsync($"is-active {agent.Service}");

    public Task<bool> StartsAtBootAsync() => Machine.TrySystemctlAsync($"is-enabled {agent.Service}");

    public Task WriteSecretAsync(string path, byte[] secret)
    {
        new FileChanges().Write(path, secret, FileChanges.Private);
        return Task.CompletedTask;
    }

    public Task WriteConfigAsync(byte[] config, byte[]? previous)
    {
        WriteConfig(new FileChanges(), config, previous);
        return Task.CompletedTask;
    }

    public async Task<bool> TryKeepRunningAsync(AgentSettings settings, byte[] config)
    {
        if (!await new RunningService(agent, time).HasAsync(settings, config, Encoding.UTF8.GetBytes(ServiceUnit.Write(agent, settings, Version))))
            return false;
        var changes = new FileChanges();
        WriteConfig(changes, config, previous: null); // which restores its owner and mode
        await EnableAsync(changes, settings);
        LinkCommand();
        return true;
    }

    public async Task<AgentState> InstallAsync(AgentSettings settings, byte[] config, byte[]? previous, Predicate<AgentState> isStarted)
    {
        var unit = ServiceUnit.Write(agent, settings, Version);
        var wasInstalled = agent.IsInstalled;
        var wasEnabled = await StartsAtBootAsync();
        var wasActive = await IsRunningAsync();
        var inForce = wasActive && File.Exists(agent.ConfigInForce) ? await File.ReadAllBytesAsync(agent.ConfigInForce) : null;
        var changes = new FileChanges();
        var isRestarted = false;
        Machine.IgnoreHangUp();
        try
        {
            changes.Write(agent.Program, await File.ReadAllBytesAsync(Environment.ProcessPath!), FileChanges.Executable);
            WriteConfig(changes, config, previous);
            changes.Write(agent.Unit, Encoding.UTF8.GetBytes(unit), FileChanges.Public);
            FileChanges.CreateFolder(agent.DropIns);
            FileChanges.CreateFolder(SystemdAgent.SharedDropIns);
            await EnableAsync(changes, settings);
            isRestarted = true;
            await Machine.SystemctlAsync($"restart {agent.Service}", LongestStop);
            var state = await WaitAsync(isStarted);
            LinkCommand();
            return state;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Restore the disabled or stopped state too, so that the rollback does not start an agent that the administrator had stopped.
            if (!wasEnabled)
                await Machine.TrySystemctlAsync($"disable {agent.Service}");
            if (isRestarted && !wasActive)
                await StopAsync();
            changes.Undo();
            await TidyAsync();
            var outcome = wasInstalled ? agent.DescribeUndo(config, previous) : "Nothing was installed.";
            if (isRestarted && inForce is not null && FileChanges.WouldReplace(agent.Config, inForce))
            {
                await RestartWithAsync(inForce);
                outcome = $"{agent.Config} was edited in place, and still has your edits. They are NOT IN EFFECT: the agent is back on its previous settings. "
                    + "Correct that file and install it, or the agent may stay down after its next restart.";
            }
            else if (isRestarted && wasActive)
            {
                await Machine.SystemctlAsync($"restart {agent.Service}", LongestStop);
            }

            throw new IOException($"{e.Message}\n{outcome}", e);
        }
    }

    public async Task EndAccessAsync()
    {
        Machine.IgnoreHangUp();

        // Disable first, because this command may run in a remote shell through the agent, and be killed with it. The final disable reports any failure.
        await Machine.TrySystemctlAsync($"disable --no-reload {agent.Service}");

        // "stop" sends SIGTERM and prevents a restart. An agent exits at once on a second signal.
        // The second signal is SIGINT, because the kernel merges identical pending signals.
        await Machine.SystemctlAsync($"stop --no-block {agent.Service}");
        await Machine.TrySystemctlAsync($"kill --signal=SIGINT {agent.Service}");
        var stopping = StopAsync();
        await stopping.WaitAsync(HaltTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!stopping.IsCompleted)
            await Machine.TrySystemctlAsync($"kill --signal=SIGKILL {agent.Service}");
        await stopping;
        await Machine.SystemctlAsync($"disable {agent.Service}");
    }

    public async Task RemoveAsync()
    {
        if (File.Exists(agent.Unit))
            await EndAccessAsync();

        foreach (var file in agent.Files.Where(File.Exists))
            File.Delete(file);
        if (Directory.Exists(agent.DropIns))
            Directory.Delete(agent.DropIns, recursive: true);
        LinkCommand();
        await TidyAsync();
    }

    private void WriteConfig(FileChanges changes, byte[] config, byte[]? previous)
    {
        if (previous is not null)
            changes.Write(agent.PreviousConfig, previous, FileChanges.Private);
        changes.Write(agent.Config, config, FileChanges.Private);
    }

    private async Task EnableAsync(FileChanges changes, AgentSettings settings)
    {
        if (settings.Agent.CongestionControl == CongestionControl.Default && await Machine.TryLoadBbrAsync())
            changes.Write(agent.Modules, Encoding.UTF8.GetBytes(Machine.BbrModule + "\n"), FileChanges.Public);
        await Machine.SystemctlAsync($"enable {agent.Service}"); // this also makes systemd read the unit again
    }

    // The service gets its copy of the file at its start, so the administrator's edits can return right afterwards.
    private async Task RestartWithAsync(byte[] config)
    {
        var changes = new FileChanges();
        WriteConfig(changes, config, previous: null);
        try
        {
            await Machine.SystemctlAsync($"restart {agent.Service}", LongestStop);
        }
        finally
        {
            changes.Undo();
        }
    }

    private async Task StopAsync()
    {
        await Machine.SystemctlAsync($"stop {agent.Service}", LongestStop);
        await Machine.TrySystemctlAsync($"reset-failed {agent.Service}");
    }

    private Task TidyAsync()
    {
        string[] own = agent.IsInstalled ? [] : [agent.DropIns];
        string[] shared = SystemdAgent.FindNames().Length > 0 ? [] : [SystemdAgent.SharedDropIns];
        foreach (var folder in (string[])[.. own, .. shared, SystemdAgent.PreviousFolder, SystemdAgent.Folder])
        {
            if (Directory.Exists(folder) && Directory.GetFileSystemEntries(folder).Length == 0)
                Directory.Delete(folder);
        }

        return Machine.SystemctlAsync("daemon-reload");
    }

    private async Task<AgentState> WaitAsync(Predicate<AgentState> isStarted)
    {
        if (await agent.WaitAsync(isStarted, time) is { } state)
            return state;
        var journal = await Machine.ReadJournalAsync(agent.Service);
        throw new IOException(
            $"{agent.Service} did not register its endpoints within {InstalledAgent.StartTimeout.TotalSeconds} s. Last log lines:\n{journal}");
    }

    /// <summary>
    /// Points the <c>pico-agent</c> symbolic link at this agent's executable, or else at another agent's. Leaves a foreign file or link alone.
    /// </summary>
    private void LinkCommand()
    {
        var link = new FileInfo(SystemdAgent.Command);
        var isOurs = link.LinkTarget is { } target ? target.StartsWith($"{SystemdAgent.Command}@", StringComparison.Ordinal) : !link.Exists;
        if (!isOurs)
            return;
        if (link.LinkTarget is not null)
            link.Delete();
        if (Array.Find([agent, .. InstalledAgent.All().OfType<SystemdAgent>()], other => File.Exists(other.Program)) is { } installed)
            File.CreateSymbolicLink(SystemdAgent.Command, installed.Program);
    }
}
