using Pico.AgentCommands.Installing.Systemd;
using Pico.AgentCommands.Installing.Windows;
using Pico.AgentCommands.Status;
using Pico.Options.Customers;
using Pico.Options.Types;
using Pico.Tunnel.Protocol;

namespace Pico.AgentCommands.Installing;

/// <summary>
/// Where the parts of one installed agent are on this system, and the commands that people type for it.
/// Each has its own copy of the program, so the agents of two vendors never touch each other.
/// </summary>
/// <param name="name">The name of its configuration file, without the extension.</param>
internal abstract class InstalledAgent(string name)
{
    /// <summary>What the name of each agent's service begins with on Linux.</summary>
    public const string Prefix = "pico-agent@";

    /// <summary>How long a service may take from its start until its endpoints are registered.</summary>
    public static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>A name as an argument.</summary>
    public static OptionType<string> NameType { get; } = OptionTypes.Matching("name", $"an agent's name, such as acme: {EndpointId.Rule}", IsName);

    /// <summary>The name of its configuration file, without the extension.</summary>
    public string Name => name;

    /// <summary>The name that the service manager knows it by.</summary>
    public virtual string Service => Prefix + Name;

    /// <summary>True if the service manager knows it.</summary>
    public abstract bool IsInstalled { get; }

    /// <summary>True if anything that <c>install</c> sets up for it is there.</summary>
    public abstract bool HasParts { get; }

    /// <summary>Its configuration.</summary>
    public abstract string Config { get; }

    /// <summary>The configuration that the last change has replaced. It has the same name, so that it can be installed again.</summary>
    public abstract string PreviousConfig { get; }

    /// <summary>The hashes of the tokens that it had before (<see cref="EarlierSecrets"/>).</summary>
    public string EarlierHashes => Path.ChangeExtension(PreviousConfig, "sha256");

    /// <summary>A copy of <see cref="Config"/> as the agent has read it. It may be missing.</summary>
    public abstract string ConfigInForce { get; }

    /// <summary>Where it answers <c>status</c>.</summary>
    public abstract string StatusSocket { get; }

    /// <summary>The command that starts it after <c>stop</c>, now and at each boot.</summary>
    public abstract string StartAgain { get; }

    /// <summary>The command that restarts it.</summary>
    public abstract string Restart { get; }

    /// <summary>What tells why it does not run: a command or a file.</summary>
    public abstract string Inspect { get; }

    /// <summary>The agent of that name, whether it is installed or not.</summary>
    public static InstalledAgent Named(string name) => OperatingSystem.IsWindows() ? new WindowsAgent(name) : new SystemdAgent(name);

    /// <summary>The agent that the configuration at <paramref name="path"/> is for; null if the file's name is no agent's name.</summary>
    public static InstalledAgent? OfFile(string path) =>
        Path.GetFileNameWithoutExtension(path).ToLowerInvariant() is var name && IsName(name) ? Named(name) : null;

    /// <summary>Those that are installed, by name.</summary>
    public static InstalledAgent[] All()
    {
        var names = Array.FindAll(OperatingSystem.IsWindows() ? WindowsAgent.FindNames() : SystemdAgent.FindNames(), IsName);
        Array.Sort(names, StringComparer.Ordinal);
        return Array.ConvertAll(names, Named);
    }

    /// <summary>Says that none has that name, and which there are.</summary>
    public static string Missing(string name) =>
        $"no agent {name} is installed; " + (All() is [_, ..] all ? $"there is: {string.Join(", ", all.Select(agent => agent.Name))}" : "there is none");

    /// <summary>The command that runs <c>pico-agent</c> with <paramref name="arguments"/>, and with the rights to change this agent.</summary>
    public abstract string CommandLine(string arguments);

    /// <summary>True if its service can use the secret, key or client certificate at <paramref name="path"/>, should its configuration name it.</summary>
    public virtual bool HandsOver(string path) => true;

    /// <summary>What changes its service.</summary>
    public abstract IServiceSetup CreateSetup(TimeProvider time);

    /// <summary>
    /// The secret that this machine makes for <paramref name="servers"/>. Each vendor names its file after the customer,
    /// so the name alone would send one vendor's secret to another.
    /// </summary>
    public string SecretFor(IEnumerable<Uri> servers)
    {
        var urls = string.Join(' ', servers.Select(server => server.AbsoluteUri).Order(StringComparer.Ordinal));
        return Path.ChangeExtension(Config, $"{CustomerSecret.Hash(urls)[..16]}.secret");
    }

    /// <summary>Says what is left after a failed update from <paramref name="previous"/> to <paramref name="config"/> has been undone.</summary>
    public string DescribeUndo(byte[] config, byte[]? previous) =>
        previous is not null && File.Exists(Config) && File.ReadAllBytes(Config).AsSpan().SequenceEqual(config)
            ? $"{Config} was edited in place, and still has your edits. The agent may stay down until you correct that file and install it again."
            : "The earlier program and file are in place again.";

    /// <summary>What the agent says now; null if it does not run.</summary>
    public Task<AgentState?> AskAsync() => AgentState.TryAskAsync(StatusSocket, CancellationToken.None);

    /// <summary>Asks until <paramref name="isStarted"/> holds. Null if it does not within <see cref="StartTimeout"/>.</summary>
    public async Task<AgentState?> WaitAsync(Predicate<AgentState> isStarted, TimeProvider time)
    {
        var began = time.GetTimestamp();
        while (time.GetElapsedTime(began) < StartTimeout)
        {
            if (await AskAsync() is { } state && isStarted(state))
                return state;
            await Task.Delay(PollInterval, time);
        }

        return null;
    }

    private static bool IsName(string text) => EndpointId.TryNormalize(text, out var name) && name == text;
}
