using Pico.Model.WorkloadClusters;

namespace Pico.Server.Auth.Issuers;

/// <summary>
/// A named token issuer. The verifying key identifies the issuer, because two clusters can use the same <c>iss</c>. Its tokens belong to this
/// cluster's ServiceAccounts (<see cref="IsLocal"/>) or another cluster's (<see cref="Namespaces"/>), or carry the claim <c>pico.endpoints</c>.
/// </summary>
public sealed class IssuerOptions
{
    /// <summary>The audience that is asked for where none is given: that of the agents' ServiceAccount tokens.</summary>
    public const string DefaultAudience = WorkloadClusterSpec.DefaultAudience;

    /// <summary>What it is called here, in logs and refusals.</summary>
    public required string Name { get; init; }

    /// <summary>Its keys, and what is asked of its tokens. A token without <c>pico.endpoints</c> permits nothing.</summary>
    public TokenAuthOptions Tokens { get; } = new() { Audience = DefaultAudience, RequireEndpoints = true };

    /// <summary>The keys of the cluster that this server runs in , read by the API server: <see cref="IsLocal"/> then.</summary>
    public bool HasPlatformKeys { get; init; }

    /// <summary>Its tokens are those of ServiceAccounts of this cluster, so that a namespace in them is a namespace here.</summary>
    public bool IsLocal { get; init; }

    /// <summary>Of another cluster: its namespaces (<c>*</c>: all that are not named), and the endpoints (IDs and prefixes such as <c>team-a-*</c>) that the ServiceAccounts of each may register.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Namespaces { get; init; } = new Dictionary<string, IReadOnlyList<string>>();

    /// <summary>This cluster's ServiceAccounts, with tokens for <paramref name="audience"/>.</summary>
    internal static IssuerOptions OfThisCluster(string audience) =>
        new() { Name = "cluster", HasPlatformKeys = true, IsLocal = true, IsImplied = true, Tokens = { Audience = audience } };

    /// <summary>True if it is no entry of an <c>issuers</c> option. The log then names the option that enables it.</summary>
    internal bool IsImplied { get; private init; }

    /// <summary>True for a PicoWorkloadCluster, which admits only ServiceAccounts even if it has no rules.</summary>
    internal bool IsResource { get; init; }

    /// <summary>True if its tokens are those of ServiceAccounts.</summary>
    internal bool IsOfServiceAccounts => IsLocal || IsResource || Namespaces.Count > 0;
}
