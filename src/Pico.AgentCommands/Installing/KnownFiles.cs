using Pico.Agent;
using Pico.Agent.Dialing;
using Pico.Core;
using Pico.Core.Customers;
using Pico.Core.Files;

namespace Pico.AgentCommands.Installing;

/// <summary>
/// Decides which local files named by a configuration widen the vendor's access, and so need consent.
/// The vendor writes and names the configuration, so every file needs consent, unless it is (1) in use for the same purpose and servers, (2) the secret that
/// <c>install</c> generated for this name and these servers, or (3) the customer's own NAME.secret.
/// </summary>
internal static class KnownFiles
{
    /// <summary>Returns the local files named by <paramref name="config"/> that give the vendor new access.</summary>
    /// <param name="config">What is to be installed or checked.</param>
    /// <param name="earlier">The configurations in force whose files count as already approved.</param>
    /// <param name="installed">The configurations in force of all installed agents.</param>
    public static List<NamedFile> FindNew(AgentConfig config, IReadOnlyList<AgentConfig> earlier, IReadOnlyList<AgentConfig> installed) =>
    [
        .. from file in config.Files
           where !earlier.Any(other => IsInUse(file, config, other)) && !IsMadeSecret(file, config) && !IsOwnSecret(file, config, installed)
           select file,
    ];

    // (1)
    private static bool IsInUse(NamedFile file, AgentConfig config, AgentConfig earlier)
    {
        var known = earlier.Files.FirstOrDefault(other => other.Option == file.Option && other.IsAt(file.Path) && ServiceOf(other) == ServiceOf(file));
        if (known is null || file.Use is FileUse.Written or FileUse.Read)
            return known is not null;
        // A configuration edited in place, or an endpoints file, may name a key that the service never received. Such a key does not count as in use.
        var isAtService = file.Use == FileUse.Obeyed || earlier.Agent?.HandsOver(known.Path) == true;
        return isAtService && ReachesNobodyNew(earlier.Settings.Agent, config.Settings.Agent);
    }

    // (2)
    private static bool IsMadeSecret(NamedFile file, AgentConfig config) =>
        file == config.SecretFile && config.MadeSecret is { } made && file.IsAt(made)
        && ReachesNobodyNew(new() { Servers = config.Settings.Agent.Servers }, config.Settings.Agent);

    // (3) A vendor could name its file db.yaml to obtain an unrelated db.secret in the same folder. So only a secret in Pico's format counts.
    private static bool IsOwnSecret(NamedFile file, AgentConfig config, IReadOnlyList<AgentConfig> installed)
    {
        var beside = Path.ChangeExtension(Path.GetFullPath(config.Path), "secret");
        return file == config.SecretFile && file.IsAt(beside) && FileKind.IsRegular(beside)
            && config.ReadSecret() is { } secret && CustomerSecret.HasPrefix(secret)
            && !installed.Any(other => other.Files.Any(used => used.IsAt(beside)) || other.ReadSecret() == secret);
    }

    private static (string?, string?) ServiceOf(NamedFile file) => (file.Endpoint?.Url, file.Endpoint?.Tls?.ServerName);

    // True if the new options expose the connection to no new party.
    // Equal URLs are not enough, because a different TLS name, or a new proxy that can read the connection, adds a party.
    private static bool ReachesNobodyNew(AgentOptions before, AgentOptions after)
    {
        var (was, tls) = (before.ServerTls, after.ServerTls);
        var hasSameServers = !after.Servers.Except(before.Servers).Any() && tls.ServerName == was.ServerName;
        var hasNewProxy = after.HttpProxy.Url is not ("" or HttpProxySettings.None) && after.HttpProxy.Url != before.HttpProxy.Url;
        var isSealed = !tls.Insecure && (tls.CaFile, tls.CaPem) == (was.CaFile, was.CaPem) && after.Servers.All(server => server.Scheme == "wss");
        return hasSameServers && (!hasNewProxy || isSealed);
    }
}
