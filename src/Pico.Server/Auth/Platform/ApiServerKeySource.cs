using Microsoft.IdentityModel.Tokens;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth.Platform;

/// <summary>
/// The keys that the API server lists. If they lack the key of the server's own ServiceAccount token, as is reported of EKS, this source activates
/// <paramref name="discovered"/>. Only that token, which the API server has accepted, ever names the issuer.
/// </summary>
internal sealed class ApiServerKeySource(string name, PlatformAccess platform, DiscoveredKeySource discovered, TimeProvider time) : RemoteKeySource(name, time)
{
    private string? _ownToken;

    /// <summary>Why it is not known yet whether the server needs discovery; null once the API server has answered.</summary>
    public string? ExplainLack() => IsUnread && !HadKeys && !discovered.IsActive
        ? $"Cannot get this cluster's ServiceAccount keys from the API server: {Failure ?? "no response yet"}"
        : null;

    protected override async Task<string> FetchAsync(CancellationToken cancellationToken)
    {
        // The token comes first. One that is renewed after the set was read could have a newer key.
        _ownToken = platform.ReadTokenAsync is { } read ? await read(cancellationToken) : null;
        return await platform.ReadKeysAsync(cancellationToken);
    }

    protected override async Task<IReadOnlyList<SecurityKey>?> ReadAsync(ICollection<string> skipped, CancellationToken cancellationToken)
    {
        var changed = await base.ReadAsync(skipped, cancellationToken);
        if (OwnToken.Parse(_ownToken) is { } token && !(changed ?? Keys).Any(token.Names))
            discovered.Activate(token);
        return changed;
    }
}
