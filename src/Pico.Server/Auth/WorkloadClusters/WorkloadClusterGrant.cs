using Pico.Core.Customers;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>Ties a verified token to its PicoWorkloadCluster. Every answer comes from the current resource, not from a copy. Thread-safe.</summary>
/// <param name="cluster">The resource that has accepted the token.</param>
/// <param name="thumbprint">The key that has signed it.</param>
/// <param name="issuer">Its <c>iss</c>.</param>
/// <param name="audiences">Its <c>aud</c>.</param>
/// <param name="namespace">The namespace of its ServiceAccount.</param>
internal sealed class WorkloadClusterGrant(WorkloadCluster cluster, string thumbprint, string issuer, string[] audiences, string @namespace)
{
    private volatile WorkloadClusterRights? _rights;

    /// <summary>The resource that has accepted the token.</summary>
    public WorkloadCluster Cluster => cluster;

    /// <inheritdoc cref="WorkloadClusterKeySet.HasRemoved"/>
    public bool IsKeyRemoved => cluster.Terms.Keys?.HasRemoved(thumbprint) == true;

    /// <summary>What the token permits now. Allocates only after a change.</summary>
    public WorkloadClusterRights Rights
    {
        get
        {
            var terms = cluster.Terms;
            if (_rights is not { } rights || !rights.AreOf(terms))
                _rights = rights = new(terms, @namespace, thumbprint);
            return rights;
        }
    }

    /// <summary>The refusal for the agents of a suspended cluster. Agents recognize its last words.</summary>
    public static TokenResult Suspended(string name) => TokenResult.Refused(TokenFailure.Suspended, $"the workload cluster {name} {CustomerSecret.Suspended}");

    /// <summary>Why the token's tunnels must close now; null if they may stay.</summary>
    public TokenResult? FindWithdrawal()
    {
        var terms = cluster.Terms;
        var name = terms.Resource.Name;
        if (cluster.IsDeleted)
            return TokenResult.Refused(TokenFailure.UnknownKey, $"PicoWorkloadCluster {name} was deleted");
        if (terms.Resource.Spec.IsSuspended)
            return Suspended(name);
        if (terms.IsClosed || terms.Exclusion is not null)
            return TokenResult.Refused(TokenFailure.UnknownKey, $"PicoWorkloadCluster {name} is not accepted; the server's operator must check its status");
        if (!terms.AcceptsIssuer(issuer))
            return TokenResult.Refused(TokenFailure.Issuer, $"the token's issuer (iss) is not the one that PicoWorkloadCluster {name} requires");
        if (!terms.AcceptsAudience(audiences))
            return TokenResult.Refused(TokenFailure.Audience, $"the token's audience (aud) lacks the one that PicoWorkloadCluster {name} requires");
        return null;
    }

    /// <summary>A refusal for a new tunnel if the resource does not have the token's key now, also while its keys are unread; otherwise null.</summary>
    public TokenResult? FindMissingKey()
    {
        var terms = cluster.Terms;
        return terms.Keys?.Has(thumbprint) == true
            ? null
            : TokenResult.Refused(TokenFailure.UnknownKey, $"PicoWorkloadCluster {terms.Resource.Name} no longer has the key that signed the token");
    }
}
