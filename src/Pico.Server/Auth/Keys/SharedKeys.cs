using Microsoft.Extensions.Logging;
using Pico.Server.Auth.Issuers;

namespace Pico.Server.Auth.Keys;

/// <summary>
/// Warns if two ports trust one key, and neither audience nor issuer tells their tokens apart. A token does not say which port it is for,
/// so a client's token could then register the endpoint that it names. Thread-safe.
/// </summary>
/// <param name="ports">The issuers of each port.</param>
/// <param name="logger">The log.</param>
internal sealed partial class SharedKeys(IssuerSet[] ports, ILogger logger)
{
    private readonly Lock _lock = new();
    private HashSet<(string One, string Other)> _warnedOf = []; // under _lock

    /// <summary>Compares the keys now, and again whenever they change.</summary>
    public void Start()
    {
        foreach (var issuer in ports.SelectMany(port => port.Issuers))
            issuer.Keys.Changed += Compare;
        Compare();
    }

    /// <summary>True if neither audience nor issuer tells the tokens of the two apart.</summary>
    public static bool Overlap(TokenAuthOptions one, TokenAuthOptions other) => !Differ(one.Audience, other.Audience) && !Differ(one.Issuer, other.Issuer);

    private void Compare()
    {
        lock (_lock)
        {
            var sharing =
                from port in ports.Index()
                from one in port.Item.Issuers
                from other in ports.Skip(port.Index + 1).SelectMany(later => later.Issuers)
                where Overlap(one.Rules, other.Rules)
                where one.Keys.Thumbprints.Intersect(other.Keys.Thumbprints).Any()
                select (One: one.Name, Other: other.Name);
            var found = sharing.ToHashSet();
            foreach (var (one, other) in found.Except(_warnedOf))
                LogShared(logger, one, other);
            _warnedOf = found;
        }
    }

    /// <summary>True if two required audiences or issuers exclude each other. A port that requires none also accepts the other port's tokens.</summary>
    public static bool Differ(string one, string other) => one.Length > 0 && other.Length > 0 && one.TrimEnd('/') != other.TrimEnd('/');

    [LoggerMessage(2711, LogLevel.Warning,
        "--{One} and --{Other} trust the same key, so a token for one of these ports is also valid for the other. "
        + "Give each port its own key, or its own audience; see docs/security.md.")]
    private static partial void LogShared(ILogger logger, string one, string other);
}
