using System.Runtime.Versioning;
using Pico.Core;
using Pico.Core.Files;

namespace Pico.AgentCommands.Installing.Systemd;

/// <summary>
/// Finds out whether a restart would change what an installed agent runs with. The installed files do not tell that, since they may have been edited
/// after its start. The program and the credentials are compared with the process's copies. Files of which it has no copy must be older than its start.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class RunningService(SystemdAgent agent, TimeProvider time)
{
    /// <summary>True if this program, <paramref name="unit"/>, <paramref name="config"/> and its files are installed and in force. False in doubt.</summary>
    public async Task<bool> HasAsync(AgentSettings settings, byte[] config, byte[] unit)
    {
        var output = await Machine.AskSystemctlAsync($"show --property ActiveState,NeedDaemonReload,MainPID,DropInPaths,EnvironmentFiles {agent.Service}");
        var properties = output.Split('\n');
        if (!properties.Contains("ActiveState=active") || !properties.Contains("NeedDaemonReload=no") || ListWords(properties, "MainPID=") is not [var process])
            return false;
        try
        {
            var program = await File.ReadAllBytesAsync(Environment.ProcessPath!);
            var isInstalled = HasContent(agent.Program, program) && HasContent(agent.Unit, unit) && HasContent(agent.Config, config);
            var started = ReadChangeTime(agent.ConfigInForce); // each start makes this copy
            string[] uncopied = [.. ListUncopied(settings, properties), .. await ListDropInFoldersAsync()];
            return isInstalled
                && started <= time.GetUtcNow() // or else the clock was set back
                && HasContent($"/proc/{process}/exe", program)
                && HasCurrentCopies(settings)
                && Array.TrueForAll(uncopied, path => ReadChangeTime(path) < started);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or EntryPointNotFoundException)
        {
            return false;
        }
    }

    // A drop-in can add credentials, whose originals are unknown here.
    private bool HasCurrentCopies(AgentSettings settings)
    {
        var folder = Path.GetDirectoryName(agent.ConfigInForce)!;
        var credentials = ServiceUnit.ListCredentials(agent, settings);
        return Directory.GetFiles(folder).Length == credentials.Length
            && Array.TrueForAll(credentials, file => HasContent($"{folder}/{file.Name}", File.ReadAllBytes(file.Path)));
    }

    // Only a drop-in's folder shows that it was removed. The two that install creates must exist, because systemctl revert removes the folder too.
    private async Task<string[]> ListDropInFoldersAsync()
    {
        var manager = await Machine.AskSystemctlAsync("show --property UnitPath");
        string[] names = [$"{agent.Service}.service.d", "pico-agent@.service.d", "pico-.service.d", "service.d"];
        var searched = ListWords(manager.Split('\n'), "UnitPath=").SelectMany(_ => names, (root, name) => $"{root}/{name}");
        return [agent.DropIns, SystemdAgent.SharedDropIns, .. searched.Where(Directory.Exists)];
    }

    // The agent reads CA files at each connect, but its open connections rely on the earlier ones.
    private string[] ListUncopied(AgentSettings settings, string[] properties)
    {
        var dropIns = ListWords(properties, "DropInPaths=");
        var environment = ListWords(properties, "EnvironmentFiles=").Where(word => word.StartsWith('/'));
        var read = NamedFile.ListAll(settings).Where(file => file.Use == FileUse.Read).Select(file => file.Path);
        return [agent.Program, agent.Unit, .. dropIns, .. dropIns.Select(path => Path.GetDirectoryName(path) ?? path), .. environment, .. read];
    }

    private static string[] ListWords(string[] properties, string prefix) =>
    [
        .. properties
            .Where(line => line.StartsWith(prefix, StringComparison.Ordinal))
            .SelectMany(line => line[prefix.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries)),
    ];

    private static bool HasContent(string path, byte[] content) => File.ReadAllBytes(path).AsSpan().SequenceEqual(content);

    // The inode's change time, because cp -p, mv and rsync keep an old modification time. A symbolic link may have been pointed at an older file.
    private static DateTimeOffset ReadChangeTime(string path)
    {
        var ofTarget = FileKind.ReadChangeTime(path, followsLink: true);
        var ofLink = FileKind.ReadChangeTime(path, followsLink: false);
        return ofLink > ofTarget ? ofLink : ofTarget;
    }
}
