namespace Pico.AgentCommands.Installing.Systemd;

/// <summary>An installed agent on Linux.</summary>
internal sealed class SystemdAgent(string name) : InstalledAgent(name)
{
    /// <summary>The folder of configurations and secrets.</summary>
    public const string Folder = "/etc/pico-agent";

    /// <summary>The folder of the configurations that were replaced.</summary>
    public const string PreviousFolder = $"{Folder}/previous";

    /// <summary>The command that users type. It is a symbolic link to one agent's executable, unless a user has put another file there.</summary>
    public const string Command = "/usr/local/bin/pico-agent";

    /// <summary>The drop-ins of all agents. Like <see cref="DropIns"/>, it exists while an agent is installed.</summary>
    public const string SharedDropIns = $"{Units}/pico-agent@.service.d";

    private const string Units = "/etc/systemd/system";

    /// <summary>The unit file's path.</summary>
    public string Unit => $"{Units}/{Service}.service";

    /// <summary>The folder that <c>systemctl edit</c> writes to. <c>install</c> creates it, so that it can tell when a drop-in has been removed.</summary>
    public string DropIns => $"{Unit}.d";

    /// <summary>The path of this agent's executable.</summary>
    public string Program => $"{Command}@{Name}";

    /// <summary>The file that makes the kernel load BBR at boot.</summary>
    public string Modules => $"/etc/modules-load.d/{Service}.conf";

    /// <summary>All files that <c>install</c> writes for this agent.</summary>
    public string[] Files =>
        [Program, Config, PreviousConfig, EarlierHashes, .. Directory.Exists(Folder) ? Directory.GetFiles(Folder, $"{Name}.*.secret") : [], Modules, Unit];

    public override bool IsInstalled => File.Exists(Unit);

    public override bool HasParts => Array.Exists(Files, File.Exists);

    public override string Config => $"{Folder}/{Name}.yaml";

    public override string PreviousConfig => $"{PreviousFolder}/{Name}.yaml";

    /// <summary>Where the unit copies secret files if systemd lacks <c>LoadCredential</c>. Only the service's user can enter the parent folder.</summary>
    public string Copies => $"/run/{Service}/credentials";

    /// <summary>The copy of the configuration that the agent has read, which is there while the service runs.</summary>
    public override string ConfigInForce =>
        $"/run/credentials/{Service}.service/config" is var credential && File.Exists(credential) ? credential : $"{Copies}/config";

    /// <summary>A socket in a folder that systemd makes and removes.</summary>
    public override string StatusSocket => $"/run/{Service}/status";

    public override string StartAgain => $"sudo systemctl enable --now {Service}";

    public override string Restart => $"sudo systemctl restart {Service}";

    public override string Inspect => $"systemctl status {Service}";

    /// <summary>Returns the agent names of all units that <c>install</c> may have written.</summary>
    public static string[] FindNames() => Array.ConvertAll(
        Directory.Exists(Units) ? Directory.GetFiles(Units, $"{Prefix}*.service") : [], unit => Path.GetFileNameWithoutExtension(unit)[Prefix.Length..]);

    // Uses the full path, because RHEL's sudo does not search /usr/local/bin.
    public override string CommandLine(string arguments) => $"sudo {Command} {arguments}";

    public override bool HandsOver(string path)
    {
        try
        {
            return ServiceUnit.HandsOver(File.ReadAllText(Unit), path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    public override IServiceSetup CreateSetup(TimeProvider time) =>
        OperatingSystem.IsLinux() ? new SystemdSetup(this, time) : throw new IOException(Machine.NoSystemd);
}
