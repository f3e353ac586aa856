namespace Pico.Model;

/// <summary>A place whose agents can fail together: a customer, a workload cluster, or an agent that belongs to neither.</summary>
/// <param name="Kind">One of this type's constants.</param>
/// <param name="Name">Its name.</param>
public sealed record SiteId(string Kind, string Name)
{
    /// <summary>The kinds. The list of problems uses the same words.</summary>
    public const string Customer = "customer", Cluster = "cluster", Agent = "agent";

    /// <summary>The kind of an endpoint ID that several workload clusters may register. For shared limits, such an ID is a site of its own.</summary>
    public const string SharedEndpoint = "endpoint";

    /// <summary>For shared limits, all agents and endpoints that belong to no customer or workload cluster are one site.</summary>
    public static SiteId Others { get; } = new(Agent, "");

    /// <summary>Names the site in a message about a shared limit.</summary>
    public string Describe() => Kind switch
    {
        Customer => $"customer {Name}",
        Cluster => $"workload cluster {Name}",
        SharedEndpoint => $"shared endpoint {Name}",
        _ => "the agents outside of customers and workload clusters",
    };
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
