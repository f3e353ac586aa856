using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Pico.AgentCommands.Status;
using Pico.Core.Files;

namespace Pico.AgentCommands.Installing.Windows;

/// <summary>Sets up one agent's Windows service. Nothing is written into the agent's folder until its ACL has been verified.</summary>
/// <remarks>
/// If the installed program uninstalls itself, that one file stays until the next boot. Windows may keep a profile for the virtual account.
/// A service that is already stopping rejects control codes. So <c>stop</c> kills it, and its open connections get no line in the connection log.
/// </remarks>
/// <param name="agent">The agent.</param>
/// <param name="rights">Sets and verifies the folder's ACL.</param>
/// <param name="program">The executable to install.</param>
/// <param name="time">The clock.</param>
[SupportedOSPlatform("windows")]
internal sealed class WindowsSetup(WindowsAgent agent, IFolderRights rights, string program, TimeProvider time) : IServiceSetup
{
    // After a halt (a stop that skips the drain), an agent that takes longer than this to exit is killed.
    private static readonly TimeSpan HaltTimeout = AgentVerb.HaltTimeout + TimeSpan.FromSeconds(3);

    // This limit is generous because the running agent's grace period is unknown here. The agent enforces the real time-out.
    private static readonly TimeSpan LongestStop = TimeSpan.FromHours(1);

    private readonly WindowsService _service = new(agent.Service, time);

    public string? FindObstacle() =>
        Environment.IsPrivilegedProcess ? null : "only an administrator can manage services: start PowerShell with \"Run as administrator\"";

    public void ProtectExistingFiles()
    {
        if (Directory.Exists(agent.Folder))
            Protect();
    }

    public List<string> FindProblems(AgentSettings settings)
    {
        var options = settings.Agent;
        var problems = new List<string>();
        if (options.ConnectionLog.Length > 0 && !LogOutput.IsStandardOutput(options.ConnectionLog))
            problems.Add($"connection-log: the service cannot write to a custom file; use stdout, which is saved in {agent.Logs}");
        (string Option, string Path)[] files =
        [
            ("token-file", options.TokenFile), ("server-tls.key-file", options.ServerTls.KeyFile),
            ("server-tls.certificate-file", options.ServerTls.CertificateFile), ("server-tls.ca-file", options.ServerTls.CaFile),
            ("http-proxy-ca-file", options.HttpProxy.CaFile), ("endpoints-file", settings.EndpointsFile), ("pod-labels-file", settings.PodLabelsFile),
            .. options.Endpoints.Select(endpoint => ($"ca of {endpoint.Id}", endpoint.Tls?.CaFile ?? "")),
            .. NamedFile.ListClientFiles(settings).Select(file => (file.Place, file.Path)),
        ];
        foreach (var (option, path) in files.Where(file => file.Path.Length > 0 && !IsProtected(file.Path)))
            problems.Add($"{option}: {path} is not in the agent's protected folder; copy it into {agent.Folder}, and specify its full path");
        return problems;
    }

    public string? FindForeignFile(byte[] config) => agent.IsInstalled ? null : FileChanges.FindInTheWay(agent, config, agent.Program, program);

    public Task<bool> IsRunningAsync() => Task.FromResult(agent.IsInstalled && _service.IsRunning);

    public Task<bool> StartsAtBootAsync() => Task.FromResult(agent.IsInstalled && _service.StartType == StartType.AtBoot);

    public Task WriteSecretAsync(string path, byte[] secret)
    {
        Protect();
        new FileChanges().Write(path, secret, FileChanges.Private);
        return Task.CompletedTask;
    }

    public Task WriteConfigAsync(byte[] config, byte[]? previous)
    {
        Protect();
        WriteConfig(new FileChanges(), config, previous);
        return Task.CompletedTask;
    }

    public async Task<AgentState> InstallAsync(AgentSettings settings, byte[] config, byte[]? previous, Predicate<AgentState> isStarted)
    {
        Protect();
        var content = await File.ReadAllBytesAsync(program);
        var isNewProgram = !File.Exists(agent.Program) || !(await File.ReadAllBytesAsync(agent.Program)).AsSpan().SequenceEqual(content);
        StartType? startType = agent.IsInstalled ? _service.StartType : null;
        var wasRunning = await IsRunningAsync();
        var changes = new FileChanges();
        var isTouched = false;
        try
        {
            WriteConfig(changes, config, previous);
            Protect();
            if (startType is null)
                _service.Create($"Pico agent for {agent.Name}", $"\"{agent.Program}\" {ServiceHost.Verb} {agent.Name}");
            isTouched = true;
            // Windows cannot replace a running executable.
            await _service.StopAsync(ServiceControl.Stop, LongestStop);
            if (isNewProgram)
                changes.Write(agent.Program, content, FileChanges.Executable);
            _service.Configure();
            _service.StartType = StartType.AtBoot;
            _service.Start();
            return await agent.WaitAsync(isStarted, time) ?? throw new IOException(
                $"{agent.Service} did not register its endpoints within {InstalledAgent.StartTimeout.TotalSeconds} s. Last log lines:\n"
                + LogFiles.ReadLastLines(agent.Logs, ServiceHost.AgentLog));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (isTouched)
                await TakeBackAsync(changes, startType, wasRunning);
            else
                changes.Undo();
            Tidy();
            throw new IOException($"{e.Message}\n{(startType is null ? "Nothing was installed." : agent.DescribeUndo(config, previous))}", e);
        }
    }

    public Task EndAccessAsync()
    {
        // Disable first, because this command may run in a remote shell through the agent, and die with it.
        _service.StartType = StartType.Disabled;
        return _service.StopAsync(ServiceControl.Halt, HaltTimeout);
    }

    public async Task RemoveAsync()
    {
        // If no service exists, the folder may belong to someone else. In that case, delete only the files that install writes.
        var isInstalled = agent.IsInstalled;
        if (isInstalled)
            await EndAccessAsync();
        if (agent.Program.Equals(Environment.ProcessPath, StringComparison.OrdinalIgnoreCase))
            DeleteOwnProgram();
        foreach (var file in agent.Files)
            File.Delete(file);
        // Windows cannot delete a process's working directory.
        Environment.CurrentDirectory = Environment.SystemDirectory;
        if (isInstalled)
        {
            _service.Delete();
            DeleteFolder();
        }

        Tidy();
    }

    private void DeleteFolder()
    {
        try
        {
            if (Directory.Exists(agent.Folder))
                Directory.Delete(agent.Folder, recursive: true);
        }
        catch (IOException e)
        {
            throw new IOException(
                $"the service and its secret were removed, but {agent.Folder} remains; delete it when no program is using it: {e.Message}", e);
        }
    }

    private async Task TakeBackAsync(FileChanges changes, StartType? startType, bool wasRunning)
    {
        // A restart that Windows has scheduled cannot be cancelled, so keep the service disabled until the restart delay has passed.
        // Otherwise an agent that the administrator had stopped would start again with its earlier configuration.
        _service.StartType = StartType.Disabled;
        await _service.StopAsync(ServiceControl.Stop, LongestStop);
        if (!wasRunning)
            await Task.Delay(WindowsService.RestartDelay * 1.5, time);
        await _service.StopAsync(ServiceControl.Stop, LongestStop);
        if (startType is not { } earlier)
        {
            _service.Delete();
            changes.Undo();
            Directory.Delete(agent.Logs, recursive: true);
            return;
        }

        try
        {
            changes.Undo();
            if (wasRunning)
            {
                _service.StartType = StartType.AtBoot;
                _service.Start();
            }
        }
        finally
        {
            _service.StartType = earlier; // even if Undo fails because a virus scanner has locked the new executable
        }
    }

    private void Protect()
    {
        try
        {
            rights.Protect(agent.Folder, agent.Logs);
        }
        catch (IOException)
        {
            Tidy();
            throw;
        }
    }

    private void WriteConfig(FileChanges changes, byte[] config, byte[]? previous)
    {
        if (previous is not null)
            changes.Write(agent.PreviousConfig, previous, FileChanges.Private);
        changes.Write(agent.Config, config, FileChanges.Private);
        changes.Write(agent.ConfigInForce, config, FileChanges.Private);
    }

    private bool IsProtected(string path) =>
        Path.IsPathFullyQualified(path) && !UncPath.Is(path)
        && agent.Folder.Equals(Path.GetDirectoryName(Path.GetFullPath(path)), StringComparison.OrdinalIgnoreCase);

    private void Tidy()
    {
        if (agent.IsInstalled)
            return;
        foreach (var folder in (string[])[Path.GetDirectoryName(agent.PreviousConfig)!, Path.GetDirectoryName(agent.ConfigInForce)!, agent.Logs, agent.Folder])
        {
            if (Directory.Exists(folder) && Directory.GetFileSystemEntries(folder).Length == 0)
                Directory.Delete(folder);
        }
    }

    // A program that runs can be moved, but not deleted. So move it aside, and let the next boot delete it.
    // The new name is unique, so the next boot cannot delete a later installation's program.
    private void DeleteOwnProgram()
    {
        const int AtNextBoot = 4;
        var aside = $"{agent.Folder}.{Guid.NewGuid():N}.deleted";
        File.Move(agent.Program, aside);
        _ = MoveFile(aside, null, AtNextBoot);
    }

    [DllImport("kernel32.dll", EntryPoint = "MoveFileExW", CharSet = CharSet.Unicode)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool MoveFile(string from, string? to, int flags);
}
