using Pico.Server.Auth;

namespace Pico.Server.Admin.Status;

/// <summary>The Kubernetes cluster and namespace of an agent. Both come from its verified ServiceAccount token, so the agent cannot choose them.</summary>
internal readonly record struct AgentOrigin(string Cluster, string Namespace)
{
    /// <summary>The servers' own cluster. An issuer's name cannot contain parentheses, so no other cluster has this name.</summary>
    private const string LocalCluster = "(local)";

    /// <summary>Returns null unless the token belongs to a ServiceAccount.</summary>
    public static AgentOrigin? Of(VerifiedToken token)
    {
        if (token.Account.Length == 0)
            return null;
        if (token.Namespace.Length > 0)
            return new(LocalCluster, token.Namespace);
        return new(token.Issuer, token.Account.Split('/')[0]);
    }

    /// <summary>True if <c>CLUSTER/NAMESPACE</c> contains <paramref name="search"/>, or the search is <c>cluster=CLUSTER</c>, in either case.</summary>
    public bool Matches(string search) =>
        search.Equals($"cluster={Cluster}", StringComparison.OrdinalIgnoreCase)
        || $"{Cluster}/{Namespace}".Contains(search, StringComparison.OrdinalIgnoreCase);
}
