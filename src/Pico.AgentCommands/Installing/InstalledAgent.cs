using Pico.Options.Customers;
using Pico.Options.Types;
using Pico.Tunnel.Protocol;

namespace Pico.AgentCommands.Installing;

/// <summary>Where the parts of one installed agent are. Each has its own copy of the program, so the agents of two vendors never touch each other.</summary>
/// <param name="Name">The name of its configuration file, without the extension.</param>
internal sealed record InstalledAgent(string Name)
{
    /// <summary>The folder of configurations and secrets.</summary>
    public const string Folder = "/etc/pico-agent";

    /// <summary>The folder of the configurations that were replaced.</summary>
    public const string PreviousFolder = $"{Folder}/previous";

    /// <summary>The command that people type. It is a link to some agent's program, unless they have put a file there.</summary>
    public const string Command = "/usr/local/bin/pico-agent";

    private const string Units = "/etc/systemd/system";
    private const string Prefix = "pico-agent@";

    /// <summary>A name as an argument.</summary>
    public static OptionType<string> NameType { get; } = OptionTypes.Matching("name", $"an agent's name, such as acme: {EndpointId.Rule}", IsName);

    /// <summary>The name that systemd knows it by.</summary>
    public string Service => Prefix + Name;

    /// <summary>Its unit.</summary>
    public string Unit => $"{Units}/{Service}.service";

    /// <summary>Its program.</summary>
    public string Program => $"{Command}@{Name}";

    /// <summary>Its configuration.</summary>
    public string Config => $"{Folder}/{Name}.yaml";

    /// <summary>The configuration that the last change has replaced. It has the same name, so that it can be installed again.</summary>
    public string PreviousConfig => $"{PreviousFolder}/{Name}.yaml";

    /// <summary>systemd's copy of <see cref="Config"/>, which the agent has read. It is there while the service runs.</summary>
    public string ConfigInForce => $"/run/credentials/{Service}.service/config";

    /// <summary>What has the kernel load BBR at each boot.</summary>
    public string Modules => $"/etc/modules-load.d/{Service}.conf";

    /// <summary>Where it answers <c>status</c>. systemd makes and removes the folder.</summary>
    public string StatusSocket => $"/run/{Service}/status";

    /// <summary>All files that <c>install</c> writes for it.</summary>
    public string[] Files =>
        [Program, Config, PreviousConfig, .. Directory.Exists(Folder) ? Directory.GetFiles(Folder, $"{Name}.*.secret") : [], Modules, Unit];

    /// <summary>
    /// The secret that this machine makes for <paramref name="servers"/>. Each vendor names its file after the customer,
    /// so the name alone would send one vendor's secret to another.
    /// </summary>
    public string SecretFor(IEnumerable<Uri> servers)
    {
        var urls = string.Join(' ', servers.Select(server => server.AbsoluteUri).Order(StringComparer.Ordinal));
        return $"{Folder}/{Name}.{CustomerSecret.Hash(urls)[..16]}.secret";
    }

    /// <summary>The agent that the configuration at <paramref name="path"/> is for; null if the file's name is no agent's name.</summary>
    public static InstalledAgent? OfFile(string path) =>
        Path.GetFileNameWithoutExtension(path).ToLowerInvariant() is var name && IsName(name) ? new(name) : null;

    /// <summary>Those that are installed, by name.</summary>
    public static InstalledAgent[] All()
    {
        var units = Directory.Exists(Units) ? Directory.GetFiles(Units, $"{Prefix}*.service") : [];
        Array.Sort(units, StringComparer.Ordinal);
        var names = Array.ConvertAll(units, unit => Path.GetFileNameWithoutExtension(unit)[Prefix.Length..]);
        return Array.ConvertAll(Array.FindAll(names, IsName), name => new InstalledAgent(name));
    }

    /// <summary>Says that none has that name, and which there are.</summary>
    public static string Missing(string name) =>
        $"no agent {name} is installed; " + (All() is [_, ..] all ? $"there is: {string.Join(", ", all.Select(agent => agent.Name))}" : "there is none");

    private static bool IsName(string text) => EndpointId.TryNormalize(text, out var name) && name == text;
}
