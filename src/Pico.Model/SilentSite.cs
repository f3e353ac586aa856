namespace Pico.Model;

/// <summary>A place whose agents can fail together: a customer, a workload cluster, or an agent that belongs to neither.</summary>
/// <param name="Kind">One of this type's constants.</param>
/// <param name="Name">Its name.</param>
public sealed record SiteId(string Kind, string Name)
{
    /// <summary>The kinds. The list of problems uses the same words.</summary>
    public const string Customer = "customer", Cluster = "cluster", Agent = "agent";
}

/// <summary>A site that has tunnels to one server, and has been heard on none of them for <see cref="BalancerOutage.SilentAfter"/>.</summary>
/// <param name="Site">The site.</param>
/// <param name="Since">When it was last heard.</param>
/// <param name="Endpoints">The endpoints that those tunnels still hold.</param>
public sealed record SilentSite(SiteId Site, DateTimeOffset Since, IReadOnlyList<string> Endpoints);

/// <summary>Which agents one server hears.</summary>
/// <param name="Silent">The sites that it does not hear. This is empty while all is well.</param>
/// <param name="OtherAgents">How many agents it hears that belong to no customer or workload cluster.</param>
public sealed record AgentContact(IReadOnlyList<SilentSite> Silent, int OtherAgents);
