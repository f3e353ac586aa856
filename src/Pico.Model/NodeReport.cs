using System.Text.Json.Serialization;

namespace Pico.Model;

/// <summary>One node's local state. Any node can merge all nodes' reports into the cluster's view.</summary>
/// <param name="Node">The node.</param>
/// <param name="ClientConnections">Its open connections of clients.</param>
/// <param name="RequestsInFlight">The requests that it serves just now.</param>
/// <param name="Endpoints">The endpoints that have traffic or trouble there.</param>
/// <param name="Outages">The offline endpoints, as this node knows them.</param>
/// <param name="Customers">The customers whose agents this node has seen.</param>
public sealed record NodeReport(
    string Node, int ClientConnections, long RequestsInFlight, IReadOnlyList<EndpointAtNode> Endpoints, IReadOnlyList<Outage> Outages,
    IReadOnlyList<CustomerPresence> Customers)
{
    /// <summary>True if the node accepts clients.</summary>
    public bool IsReady { get; init; }

    /// <summary>True while the node has not read the customers' records, and so admits no customer.</summary>
    public bool AwaitsCustomers { get; init; }

    /// <summary>The byte and connection counts of each customer's tunnels at this node.</summary>
    public IReadOnlyList<CustomerTraffic> Traffic { get; init; } = [];

    /// <summary>The state of the node's lists of customers, revoked tokens and ports.</summary>
    public IReadOnlyList<ListState> Lists { get; init; } = [];

    /// <summary>The certificates of its ports.</summary>
    public IReadOnlyList<PortCertificate> Certificates { get; init; } = [];

    /// <summary>The certificates that agents saw in front of the node, such as at an ingress.</summary>
    public IReadOnlyList<SeenCertificate> SeenCertificates { get; init; } = [];

    /// <summary>The TCP connections that it has lately refused, or knows to be cut.</summary>
    public IReadOnlyList<TcpTrouble> Troubles { get; init; } = [];

    /// <summary>The clients that it has lately refused because their endpoints do not exist.</summary>
    public IReadOnlyList<UnknownEndpointRefusals> UnknownEndpoints { get; init; } = [];

    /// <summary>Whom it has lately refused because no option admits them; at most one for each option.</summary>
    public IReadOnlyList<RefusedAccess> Refusals { get; init; } = [];

    /// <summary>The services that fail through all of this node's tunnels.</summary>
    public IReadOnlyList<UnreachableService> UnreachableServices { get; init; } = [];

    /// <summary>Its workload clusters.</summary>
    public IReadOnlyList<WorkloadClusterReport> WorkloadClusters { get; init; } = [];

    /// <summary>The agents of each workload cluster that has a tunnel to this node.</summary>
    public IReadOnlyList<WorkloadClusterAgents> WorkloadAgents { get; init; } = [];

    /// <summary>The long-lived tokens of its tunnels that are in their last day.</summary>
    public IReadOnlyList<ExpiringCredential> ExpiringTokens { get; init; } = [];

    /// <summary>Which agents it hears.</summary>
    public AgentContact? Contact { get; init; }

    /// <summary>The routes that it has no room to announce; null if there are none.</summary>
    public UnannouncedRoutes? UnannouncedRoutes { get; init; }

    /// <summary>The access rules of its agents that other sites' agents of the same endpoint do not have.</summary>
    public IReadOnlyList<AccessConflict> AccessConflicts { get; init; } = [];

    /// <summary>Its ports for remote endpoints. Only the controller asks for them, by <see cref="PortChanges"/>.</summary>
    [JsonIgnore]
    public IReadOnlyList<PortStatus>? Ports { get; init; }
}

/// <summary>The state of one list, such as the revoked tokens, at one node.</summary>
/// <param name="Name">The option that names its file, or <c>customers</c> for records from Kubernetes.</param>
/// <param name="Error">Why the list could not be fully applied; otherwise null.</param>
/// <param name="Digest">A hash of the applied content; null if nodes need not agree on this list.</param>
/// <param name="EarlierDigest">The list's digest <see cref="ClusterHealth.TimeToAgree"/> ago; null if the node had not read the list by then.</param>
public sealed record ListState(string Name, string? Error, string? Digest = null, string? EarlierDigest = null);

/// <summary>The certificate that a port presents.</summary>
/// <param name="Port"><c>proxy</c>, <c>upstream</c> or <c>admin</c>.</param>
/// <param name="EndsAt">The end of its validity.</param>
public sealed record PortCertificate(string Port, DateTimeOffset EndsAt)
{
    /// <summary>Of the unexpired roots in the certificate's file that have signed its chain, the first to expire.</summary>
    public RootAuthority? Authority { get; init; }

    /// <summary>When it, or an intermediate certificate that clients need, is first reported as expiring.</summary>
    public DateTimeOffset WarnsAt { get; init; } = EndsAt - ClusterHealth.TimeToRenew;
}

/// <summary>A root CA's certificate.</summary>
/// <param name="Subject">The CA's distinguished name.</param>
/// <param name="EndsAt">The end of its validity.</param>
public sealed record RootAuthority(string Subject, DateTimeOffset EndsAt);

/// <summary>A certificate that agents saw when they connected.</summary>
/// <param name="EndsAt">The end of its validity.</param>
/// <param name="SeenAt">When an agent last saw it.</param>
/// <param name="Witnesses">The number of credentials whose agents last saw this certificate.</param>
public sealed record SeenCertificate(DateTimeOffset EndsAt, DateTimeOffset SeenAt, int Witnesses)
{
    /// <summary>
    /// A sentinel <c>EndsAt</c> for the upstream port's own certificate. The node knows that expiry itself, and an agent's report may be stale.
    /// </summary>
    public static readonly DateTimeOffset Own = DateTimeOffset.MaxValue;

    /// <summary>The start of its validity; null if no agent has reported it.</summary>
    public DateTimeOffset? StartsAt { get; init; }

    /// <summary>The expiry of the certificate that an agent saw before this one; null if no agent saw another.</summary>
    public DateTimeOffset? Replaces { get; init; }
}

/// <summary>What the tunnels of one customer's agents have carried since their node started.</summary>
/// <param name="Name">The customer.</param>
/// <param name="BytesReceived">Payload from its agents.</param>
/// <param name="BytesSent">Payload to its agents.</param>
/// <param name="Connections">The connections to its services that are open now, idle ones included.</param>
public sealed record CustomerTraffic(string Name, long BytesReceived, long BytesSent, int Connections)
{
    /// <summary>How many of the customer's agents have a tunnel to this node now. Not serialized, since only the node's own metrics use it.</summary>
    [JsonIgnore]
    public int Agents { get; init; }
}
