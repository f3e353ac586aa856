using Pico.Core.Customers;
using Pico.Model;
using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Customers;
using Pico.Server.Auth.Keys;
using Pico.Server.Auth.WorkloadClusters;

namespace Pico.Server.Auth;

/// <summary>What a token that was verified permits.</summary>
internal sealed record VerifiedToken
{
    /// <summary>The bound of <see cref="Expires"/>. Some issuers write the last date that there is for "never", and nothing can be added to that.</summary>
    public static readonly DateTimeOffset LatestExpiry = new(9999, 12, 31, 0, 0, 0, TimeSpan.Zero);

    /// <summary>Everything, for ever: where no token is asked for.</summary>
    public static VerifiedToken Anonymous { get; } = new() { Identity = "anonymous", Endpoints = EndpointPatterns.All };

    /// <summary>The claim <c>sub</c>, for people; empty if there is none.</summary>
    public string Subject { get; init; } = "";

    /// <summary>
    /// Tells tokens apart for limits: <c>iss</c> and <c>jti</c>, else <c>iss</c> and <c>sub</c>, else a hash of what is signed. Never the token itself.
    /// </summary>
    public required string Identity { get; init; }

    /// <summary>Who holds it: issuer, subject, and a ServiceAccount's pod. A renewed token has the same. Nodes of all versions must agree on it.</summary>
    public string Principal { get; init; } = "";

    /// <summary>The named issuer or PicoWorkloadCluster whose key has verified it; empty for the port's own keys, and for secrets.</summary>
    public string Issuer { get; init; } = "";

    /// <summary>The key that has verified it. Null for a secret, and for a token with a <see cref="Grant"/>, which follows the key itself.</summary>
    public TrustedKey? Key { get; init; }

    /// <summary>True if the key that has signed it is no longer trusted. The token then counts as expired.</summary>
    public bool HasLostKey => Grant?.IsKeyRemoved ?? Key?.IsRemoved ?? false;

    /// <summary>Its PicoWorkloadCluster; null for every other token.</summary>
    public WorkloadClusterGrant? Grant { get; init; }

    /// <summary>True for a ServiceAccount of another cluster. <see cref="Issuer"/> is that cluster's name.</summary>
    public bool IsOfWorkloadCluster => Account.Length > 0 && Namespace.Length == 0;

    /// <summary>The site of its agent, at shared limits.</summary>
    public SiteId Site => this switch
    {
        { Customer.Length: > 0 } => new(SiteId.Customer, Customer),
        { IsOfWorkloadCluster: true } => new(SiteId.Cluster, Issuer),
        _ => SiteId.Others,
    };

    /// <summary>Its subjects in variant spellings, such as <c>Sub</c>, which <see cref="Principal"/> leaves out.</summary>
    public string OtherSubjects { get; init; } = "";

    /// <summary>Its name in status and logs, which <c>revoked-file</c> takes too; empty for <see cref="Anonymous"/>.</summary>
    public string Fingerprint { get; init; } = "";

    /// <summary>The fingerprint of the key that has signed it, by which <c>revoked-file</c> revokes all of that key's tokens; empty for a secret.</summary>
    public string KeyFingerprint { get; init; } = "";

    /// <summary>The other names by which <c>revoked-file</c> revokes it: its subject and its <c>jti</c>. A customer's secret has none.</summary>
    public string[] Names { get; init; } = [];

    /// <summary>The customer whose secret it is; empty for every other token.</summary>
    public string Customer { get; init; } = "";

    /// <summary>The hash of a customer's secret; empty for every other token.</summary>
    public string Hash { get; init; } = "";

    /// <summary>Its <c>iat</c>, or else its <c>nbf</c>; null if it has neither.</summary>
    public DateTimeOffset? IssuedAt { get; init; }

    /// <summary>When it expires; null: never, or when its customer's record says (<see cref="Customers.CustomerStore.ExpiryOf"/>).</summary>
    public DateTimeOffset? Expires { get; init; }

    /// <summary>For how long after <see cref="Expires"/> the port still accepts it.</summary>
    public TimeSpan ClockSkew { get; init; }

    /// <summary>When a client's open streams end: <see cref="Expires"/> if it has the claim <c>pico.cutOff</c>; else null.</summary>
    public DateTimeOffset? CutOffAt { get; init; }

    /// <summary>The endpoints that it permits. With a <see cref="Grant"/>, they follow the resource.</summary>
    public required EndpointPatterns Endpoints { get => Grant?.Rights.Endpoints ?? field; init; }

    /// <summary>The namespace of this cluster that its ServiceAccount is of; empty for every other token, also one of another cluster.</summary>
    public string Namespace { get; init; } = "";

    /// <summary>Its ServiceAccount as <c>namespace/name</c>, never shortened; empty for other tokens.</summary>
    public string Account { get; init; } = "";

    /// <summary>The namespace of its ServiceAccount, in whichever cluster; empty for other tokens.</summary>
    public string AccountNamespace { get; init; } = "";

    /// <summary>
    /// True for a ServiceAccount that comes as a client (<see cref="ClientAccounts"/>). It reaches only what a resource lists it for, and there only
    /// that resource's own agents.
    /// </summary>
    public bool IsClientAccount { get; init; }

    /// <summary>
    /// The claim <c>pico.maxStreams</c>: requests and connections at once, through an agent's tunnel or of a job; null: no limit of the token's own.
    /// </summary>
    public int? MaxStreams { get; init; }

    /// <summary>
    /// The claim <c>pico.rateLimit</c>: requests and connections per second, through an agent's tunnel or of a job; null: no limit of the token's own.
    /// </summary>
    public int? RateLimit { get; init; }

    /// <summary>What its author should change in its claims (<see cref="ClaimReading.Warnings"/>).</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>
    /// The fingerprint of a JWT, which is that of what is signed. A signature can be written in several ways (ECDSA's s and n - s, unused bits of
    /// base64url), and each would count as a token of its own.
    /// </summary>
    public static string FingerprintOf(string header, string payload) => CustomerSecret.Fingerprint(CustomerSecret.Hash($"{header}.{payload}"));
}
