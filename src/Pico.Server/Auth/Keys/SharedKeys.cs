using Microsoft.Extensions.Logging;
using Pico.Server.Auth.Issuers;

namespace Pico.Server.Auth.Keys;

/// <summary>
/// Keeps two ports from trusting one key, unless audience or issuer tells their tokens apart. A token does not say which port it is for,
/// so a client's token could register the endpoint that it names. At the start that is an error. Later, the port that gains the key does not use it,
/// so the other port loses nothing. Thread-safe.
/// </summary>
/// <param name="ports">The issuers of each port.</param>
/// <param name="logger">The log.</param>
internal sealed partial class SharedKeys(IssuerSet[] ports, ILogger logger)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<ConfiguredIssuer, HashSet<string>> _inUse = []; // under _lock

    private IEnumerable<ConfiguredIssuer> All => ports.SelectMany(static port => port.Issuers);

    /// <summary>True if neither audience nor issuer tells the tokens of the two apart.</summary>
    public static bool Overlap(TokenAuthOptions one, TokenAuthOptions other) => !Differ(one.Audience, other.Audience) && !Differ(one.Issuer, other.Issuer);

    /// <summary>True if two required audiences or issuers exclude each other. A port that requires none also accepts the other port's tokens.</summary>
    public static bool Differ(string one, string other) => one.Length > 0 && other.Length > 0 && one.TrimEnd('/') != other.TrimEnd('/');

    /// <summary>Compares the keys now, and again whenever they change. Throws <see cref="FormatException"/> if two ports share one now.</summary>
    public void Start()
    {
        lock (_lock)
        {
            // What a workload cluster publishes at its URL must not keep the server from starting.
            foreach (var issuer in All)
                _inUse[issuer] = issuer is { IsWorkloadCluster: true, Rules.JwksUrl.Length: > 0 } ? [] : [.. issuer.Keys.Thumbprints];
            foreach (var one in All)
            {
                if (RivalsOf(one).FirstOrDefault(other => HaveSameUrl(one, other) || _inUse[one].Overlaps(_inUse[other])) is { } rival)
                    throw new FormatException(Explain(one, rival));
            }
        }

        foreach (var issuer in All)
            issuer.Keys.Changed += Compare;
        Compare();
    }

    private static bool HaveSameUrl(ConfiguredIssuer one, ConfiguredIssuer other) =>
        one.Rules.JwksUrl.Length > 0 && other.Rules.JwksUrl.Length > 0 && new Uri(one.Rules.JwksUrl) == new Uri(other.Rules.JwksUrl);

    private static string Explain(ConfiguredIssuer one, ConfiguredIssuer other) =>
        $"--{one.Name} and --{other.Name} trust the same key, so a token for one of these ports would also be valid for the other. "
        + $"Give each port its own key ('pico token key --name NAME'), or set --{one.Name}.audience and --{other.Name}.audience to different values.";

    private IEnumerable<ConfiguredIssuer> RivalsOf(ConfiguredIssuer issuer) => ports
        .Where(port => !port.Issuers.Contains(issuer))
        .SelectMany(static port => port.Issuers)
        .Where(other => Overlap(issuer.Rules, other.Rules));

    private void Compare()
    {
        List<ConfiguredIssuer> changed = [];
        lock (_lock)
        {
            var present = All.ToDictionary(static issuer => issuer, static issuer => issuer.Keys.Thumbprints.ToHashSet());
            foreach (var (issuer, keys) in present)
                _inUse[issuer].IntersectWith(keys);
            foreach (var (issuer, keys) in present)
            {
                if (TakeNewKeys(issuer, keys))
                    changed.Add(issuer);
            }
        }

        // Outside the lock, since the handlers end tunnels.
        foreach (var issuer in changed)
            issuer.Keys.RaiseChanged();
    }

    // Returns true if the issuer's withheld keys have changed.
    private bool TakeNewKeys(ConfiguredIssuer issuer, HashSet<string> keys)
    {
        HashSet<string> withheld = [];
        foreach (var key in keys.Except(_inUse[issuer]).ToArray())
        {
            if (RivalsOf(issuer).FirstOrDefault(other => _inUse[other].Contains(key)) is not { } rival)
            {
                _inUse[issuer].Add(key);
                continue;
            }

            withheld.Add(key);
            if (!issuer.Keys.Withheld.Contains(key))
                LogShared(logger, Explain(issuer, rival), issuer.Name);
        }

        if (withheld.SetEquals(issuer.Keys.Withheld))
            return false;
        issuer.Keys.Withheld = withheld;
        return true;
    }

    [LoggerMessage(2711, LogLevel.Error, "{Problem} Until then, --{Option} does not use that key.")]
    private static partial void LogShared(ILogger logger, string problem, string option);
}
