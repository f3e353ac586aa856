using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.IdentityModel.Tokens;
using Pico.Core.Files;
using Pico.Model.WorkloadClusters;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>
/// The keys of one <c>jwks</c> or <c>jwksUrl</c>. Resources with the same value share them, and keep them through other edits.
/// So a set is parsed once, and of two resources with one URL, the second never has a new key before the first.
/// </summary>
internal sealed class WorkloadClusterKeySet
{
    private volatile WorkloadClusterKey[] _current = [];
    private volatile bool _isEmptied;

    /// <summary>Reads nothing until <see cref="Source"/> is started.</summary>
    public WorkloadClusterKeySet(WorkloadClusterSpec spec, TimeProvider time)
    {
        var jwks = spec.Jwks;
        IsRemote = spec.JwksUrl.Length > 0;
        KeySource source = IsRemote
            ? new UrlKeySource("spec.jwksUrl", new Uri(spec.JwksUrl), time) { Parse = KeyParser.PublicJwks }
            : new TextKeySource("spec.jwks", skipped => Parse(jwks, skipped));
        // The store logs the problems, with the name of each resource that they concern.
        Source = new TokenKeys("upstream.auth", [source], time, NullLogger.Instance);
        Source.Changed += () =>
        {
            _isEmptied = false;
            _current = [.. source.Keys.Select(static key => new WorkloadClusterKey(key))];
            _isEmptied = _current.Length == 0 && source.Skipped.Count == 0;
        };
    }

    /// <summary>Reads and refreshes the keys.</summary>
    public TokenKeys Source { get; }

    /// <summary>True if the keys come from a URL.</summary>
    public bool IsRemote { get; }

    /// <summary>The keys at this moment.</summary>
    public IReadOnlyList<WorkloadClusterKey> Current => _current;

    /// <summary>True if the set has this key now, under any <c>kid</c>.</summary>
    public bool Has(string thumbprint) => Array.Exists(_current, key => key.Thumbprint == thumbprint);

    /// <summary>True if the set was read, and lacks the key. A set that is unread, unreadable or has only unusable keys has removed nothing.</summary>
    public bool HasRemoved(string thumbprint) => _isEmptied || (_current is [_, ..] keys && !Array.Exists(keys, key => key.Thumbprint == thumbprint));

    // Text that was copied from a file can begin with its byte order mark.
    private static IReadOnlyList<SecurityKey> Parse(string jwks, ICollection<string> skipped) =>
        KeyParser.PublicJwks(InputFile.Decode(Encoding.UTF8.GetBytes(jwks)), skipped);
}
