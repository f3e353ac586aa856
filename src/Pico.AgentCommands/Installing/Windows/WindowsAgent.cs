using System.IO.Enumeration;
using System.Runtime.Versioning;

namespace Pico.AgentCommands.Installing.Windows;

/// <summary>
/// An installed agent on Windows. All of its files are in one folder, directly below <c>%ProgramData%</c>.
/// Agents share no parent folder there, because any user could create it first, and then replace the agents' folders.
/// </summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsAgent(string name) : InstalledAgent(name)
{
    // Unlike on Linux, the prefix has no @. The service name is also the account name, where @ has a special meaning.
    private const string NamePrefix = "pico-agent-";

    public string Folder => Path.Combine(ProgramData, Service);

    /// <summary>The only folder in which the service may write.</summary>
    public string Logs => Path.Combine(Folder, "logs");

    /// <summary>The path of this agent's executable.</summary>
    public string Program => Path.Combine(Folder, "pico-agent.exe");

    /// <summary>The files that <c>install</c> has written for this agent.</summary>
    public string[] Files => Directory.Exists(Folder)
        ? Array.FindAll([Config, PreviousConfig, EarlierHashes, ConfigInForce, .. Array.FindAll(Directory.GetFiles(Folder), IsSecret), Program], File.Exists)
        : [];

    public override string Service => NamePrefix + Name;

    public override bool IsInstalled => WindowsService.Exists(Service);

    public override bool HasParts => IsInstalled || Files.Length > 0;

    public override string Config => Path.Combine(Folder, $"{Name}.yaml");

    public override string PreviousConfig => Path.Combine(Folder, "previous", $"{Name}.yaml");

    /// <summary>A copy of the last installed configuration, used to detect later edits.</summary>
    public override string ConfigInForce => Path.Combine(Folder, "installed", $"{Name}.yaml");

    public override string StatusSocket => $@"\\.\pipe\{Service}";

    public override string StartAgain => $"Set-Service {Service} -StartupType Automatic -Status Running";

    public override string Restart => $"Restart-Service {Service}";

    public override string Inspect => Path.Combine(Logs, "agent-*.log");

    private static string ProgramData => Environment.GetFolderPath(Environment.SpecialFolder.CommonApplicationData);

    /// <summary>Returns the names of agents that have both a folder and a service.</summary>
    public static string[] FindNames() =>
        [.. new DirectoryInfo(ProgramData).GetDirectories($"{NamePrefix}*").Select(folder => folder.Name).Where(WindowsService.Exists)
            .Select(service => service[NamePrefix.Length..])];

    public override string CommandLine(string arguments) => $"{Program} {arguments}";

    public override IServiceSetup CreateSetup(TimeProvider time) => new WindowsSetup(this, new FolderRights(Service), Environment.ProcessPath!, time);

    private bool IsSecret(string file) => FileSystemName.MatchesSimpleExpression($"{Name}.*.secret", Path.GetFileName(file));
}
