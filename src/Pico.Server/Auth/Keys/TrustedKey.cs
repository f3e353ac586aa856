using Microsoft.IdentityModel.Tokens;

namespace Pico.Server.Auth.Keys;

/// <summary>The key that has verified a token. It counts as the same key in another file, or with another ID. Thread-safe.</summary>
/// <param name="ring">The keys of the token's issuer.</param>
/// <param name="source">The source that had the key.</param>
/// <param name="keys">That source's keys at the time.</param>
/// <param name="key">The key.</param>
internal sealed class TrustedKey(TokenKeys ring, KeySource source, IReadOnlyList<SecurityKey> keys, SecurityKey key)
{
    private volatile Sighting _seen = new(source, keys);

    /// <summary>True for a key of <c>jwks-url</c>, whose provider also signs tokens for users who were granted nothing.</summary>
    public bool IsOfProvider { get; } = source is UrlKeySource;

    /// <summary>True if the issuer no longer has the key. An unreadable source keeps its keys. Allocates only after the source has changed.</summary>
    public bool IsRemoved
    {
        get
        {
            if (ring.IsWithheld(key))
                return true;
            if (_seen is var seen && ReferenceEquals(seen.Source.Keys, seen.Keys))
                return false;
            // A provider that serves only unusable keys is broken, and has withdrawn nothing.
            if (seen.Source is RemoteKeySource { Keys.Count: 0, Skipped.Count: > 0 })
                return false;
            var thumbprint = KeyParser.Thumbprint(key);
            var found = ring.Sources.Select(static each => new Sighting(each, each.Keys))
                .FirstOrDefault(each => each.Keys.Any(other => KeyParser.Thumbprint(other) == thumbprint));
            if (found is not null)
                _seen = found;
            return found is null;
        }
    }

    private sealed record Sighting(KeySource Source, IReadOnlyList<SecurityKey> Keys);
}
