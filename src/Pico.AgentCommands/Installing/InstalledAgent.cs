using Pico.AgentCommands.Installing.Systemd;
using Pico.AgentCommands.Installing.Windows;
using Pico.AgentCommands.Status;
using Pico.Core.Customers;
using Pico.Options.Types;
using Pico.Tunnel.Protocol;

namespace Pico.AgentCommands.Installing;

/// <summary>
/// Where the parts of one installed agent are on this system, and the commands that people type for it.
/// Each agent has its own copy of the program, so two vendors' agents never affect each other.
/// </summary>
/// <param name="name">The name of its configuration file, without the extension.</param>
internal abstract class InstalledAgent(string name)
{
    /// <summary>What the name of each agent's service begins with on Linux.</summary>
    public const string Prefix = "pico-agent@";

    /// <summary>How long a service may take from its start until its endpoints are registered.</summary>
    public static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The option type for an agent's name.</summary>
    public static OptionType<string> NameType { get; } = OptionTypes.Matching("name", $"an agent's name, such as acme: {EndpointId.Rule}", IsName);

    /// <summary>The name of its configuration file, without the extension.</summary>
    public string Name => name;

    /// <summary>The name that the service manager knows it by.</summary>
    public virtual string Service => Prefix + Name;

    /// <summary>True if the agent is registered with the service manager.</summary>
    public abstract bool IsInstalled { get; }

    /// <summary>True if any part of the agent's installation exists.</summary>
    public abstract bool HasParts { get; }

    /// <summary>The configuration file's path.</summary>
    public abstract string Config { get; }

    /// <summary>The backup of the configuration that <c>install</c> last replaced. It keeps its file name, so that it can be installed again.</summary>
    public abstract string PreviousConfig { get; }

    /// <summary>The file with the hashes of the agent's former tokens (<see cref="EarlierSecrets"/>).</summary>
    public string EarlierHashes => Path.ChangeExtension(PreviousConfig, "sha256");

    /// <summary>A copy of <see cref="Config"/> as the agent has read it. It may be missing.</summary>
    public abstract string ConfigInForce { get; }

    /// <summary>The socket or pipe that <c>status</c> queries.</summary>
    public abstract string StatusSocket { get; }

    /// <summary>The command that starts the agent after <c>stop</c>, now and at each boot.</summary>
    public abstract string StartAgain { get; }

    /// <summary>The command that restarts the agent.</summary>
    public abstract string Restart { get; }

    /// <summary>The command or file that shows why the agent is not running.</summary>
    public abstract string Inspect { get; }

    /// <summary>The agent of that name, whether it is installed or not.</summary>
    public static InstalledAgent Named(string name) => OperatingSystem.IsWindows() ? new WindowsAgent(name) : new SystemdAgent(name);

    /// <summary>The agent that the configuration at <paramref name="path"/> is for; null if the file's name is no agent's name.</summary>
    public static InstalledAgent? OfFile(string path) =>
        Path.GetFileNameWithoutExtension(path).ToLowerInvariant() is var name && IsName(name) ? Named(name) : null;

    /// <summary>Returns the installed agents, sorted by name.</summary>
    public static InstalledAgent[] All()
    {
        var names = Array.FindAll(OperatingSystem.IsWindows() ? WindowsAgent.FindNames() : SystemdAgent.FindNames(), IsName);
        Array.Sort(names, StringComparer.Ordinal);
        return Array.ConvertAll(names, Named);
    }

    /// <summary>Returns the message for an unknown name, which lists the installed agents.</summary>
    public static string Missing(string name) =>
        $"no agent named {name} is installed; "
        + (All() is [_, ..] all ? $"found: {string.Join(", ", all.Select(agent => agent.Name))}" : "this machine has no installed agents");

    /// <summary>The command that runs <c>pico-agent</c> with <paramref name="arguments"/>, and with the rights to change this agent.</summary>
    public abstract string CommandLine(string arguments);

    /// <summary>True if the agent's service could use the secret, key or client certificate at <paramref name="path"/>, if configured to.</summary>
    public virtual bool HandsOver(string path) => true;

    public abstract IServiceSetup CreateSetup(TimeProvider time);

    /// <summary>
    /// Returns the path of the locally generated secret for <paramref name="servers"/>.
    /// The path includes their hash, because every vendor names its file after the customer.
    /// With the name alone, one vendor's secret could be sent to another vendor.
    /// </summary>
    public string SecretFor(IEnumerable<Uri> servers)
    {
        var urls = string.Join(' ', servers.Select(server => server.AbsoluteUri).Order(StringComparer.Ordinal));
        return Path.ChangeExtension(Config, $"{CustomerSecret.Hash(urls)[..16]}.secret");
    }

    /// <summary>Describes the state after a failed update from <paramref name="previous"/> to <paramref name="config"/> was rolled back.</summary>
    public string DescribeUndo(byte[] config, byte[]? previous) =>
        previous is not null && File.Exists(Config) && File.ReadAllBytes(Config).AsSpan().SequenceEqual(config)
            ? $"{Config} was edited in place, and still has your edits. The agent may stay down until you correct that file and install it again."
            : "The previous binary and configuration were restored.";

    /// <summary>Returns the agent's state, or null if it is not running.</summary>
    public Task<AgentState?> AskAsync() => AgentState.TryAskAsync(StatusSocket, CancellationToken.None);

    /// <summary>Polls the agent's state until <paramref name="isStarted"/> holds. Returns null after <see cref="StartTimeout"/>.</summary>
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
