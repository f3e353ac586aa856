using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;
using Pico.Options.Definitions;

namespace Pico.AgentCommands.Installing.Systemd;

/// <summary>
/// Finds out whether a restart would change what an installed agent runs with. The installed files do not tell that, since they may have been edited
/// after its start. The program and the credentials are compared with the process's copies. Files of which it has no copy must be older than its start.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class RunningService(SystemdAgent agent, TimeProvider time)
{
    // These constants are for statx(2), whose structure has the same layout on all architectures.
    private const int WorkingDirectory = -100;
    private const uint ChangeTimeMask = 0x80;
    private const int StatusSize = 256;
    private const int ChangeTimeOffset = 96;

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
            return isInstalled
                && started <= time.GetUtcNow() // or else the clock was set back
                && HasContent($"/proc/{process}/exe", program)
                && HasCurrentCopies(settings)
                && Array.TrueForAll(ListUncopied(settings, properties), path => ReadChangeTime(path) < started);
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

    // Only a drop-in's folder shows that it was removed. The agent reads CA files at each connect, but its open connections rely on the earlier ones.
    private string[] ListUncopied(AgentSettings settings, string[] properties)
    {
        var dropIns = ListWords(properties, "DropInPaths=");
        var environment = ListWords(properties, "EnvironmentFiles=").Where(word => word.StartsWith('/'));
        var read = NamedFile.ListAll(settings).Where(file => file.Use == FileUse.Read).Select(file => file.Path);
        return [agent.Program, agent.Unit, agent.DropIns, .. dropIns, .. dropIns.Select(path => Path.GetDirectoryName(path) ?? path), .. environment, .. read];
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
        const int NoFollow = 0x100;
        var ofTarget = ReadChangeTime(path, flags: 0);
        var ofLink = ReadChangeTime(path, NoFollow);
        return ofLink > ofTarget ? ofLink : ofTarget;
    }

    private static DateTimeOffset ReadChangeTime(string path, int flags)
    {
        var status = new byte[StatusSize];
        if (GetStatus(WorkingDirectory, Encoding.UTF8.GetBytes(path + '\0'), flags, ChangeTimeMask, status) != 0)
            throw new IOException($"the change time of {path} cannot be read");
        var nanoseconds = BitConverter.ToUInt32(status, ChangeTimeOffset + sizeof(long));
        return DateTimeOffset.FromUnixTimeSeconds(BitConverter.ToInt64(status, ChangeTimeOffset)).AddTicks(nanoseconds / TimeSpan.NanosecondsPerTick);
    }

    [DllImport("libc", EntryPoint = "statx")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int GetStatus(int folder, byte[] path, int flags, uint mask, [Out] byte[] status);
}
