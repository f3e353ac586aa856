using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.Tokens;
using Pico.Server.Auth.Issuers;

namespace Pico.Server.Auth;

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

    private void Compare()
    {
        lock (_lock)
        {
            var sharing =
                from port in ports.Index()
                from one in port.Item.Issuers
                from other in ports.Skip(port.Index + 1).SelectMany(later => later.Issuers)
                where !Differ(one.Rules.Audience, other.Rules.Audience) && !Differ(one.Rules.Issuer, other.Rules.Issuer)
                where Thumbprints(one.Keys).Intersect(Thumbprints(other.Keys)).Any()
                select (One: one.Name, Other: other.Name);
            var found = sharing.ToHashSet();
            foreach (var (one, other) in found.Except(_warnedOf))
                LogShared(logger, one, other);
            _warnedOf = found;
        }
    }

    // A port that requires no audience or issuer also accepts the other port's tokens.
    private static bool Differ(string one, string other) => one.Length > 0 && other.Length > 0 && one.TrimEnd('/') != other.TrimEnd('/');

    // A key has the same thumbprint in PEM, in a certificate and in a JWKS.
    private static IEnumerable<string> Thumbprints(TokenKeys keys) =>
        keys.All.Where(key => key.CanComputeJwkThumbprint()).Select(key => Base64UrlEncoder.Encode(key.ComputeJwkThumbprint()));

    [LoggerMessage(2711, LogLevel.Warning, "--{One} and --{Other} trust the same key, so a token for one of these ports also opens the other. "
        + "Give each port its own key, or its own audience; see docs/security.md.")]
    private static partial void LogShared(ILogger logger, string one, string other);
}
