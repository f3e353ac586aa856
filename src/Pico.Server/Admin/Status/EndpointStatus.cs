using Pico.Model;
using Pico.Server.Admin.Customers;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Status;

/// <summary>One endpoint. State and traffic cover this node's clients, or with <c>scope=cluster</c> those of all nodes.</summary>
public sealed record EndpointStatus
{
    /// <summary>The endpoint's ID.</summary>
    public required string Id { get; init; }

    /// <summary><c>http</c>, <c>h2c</c> or <c>tcp</c>; empty if it is offline and that is not known.</summary>
    public required string Protocol { get; init; }

    /// <summary>How it does.</summary>
    public required EndpointState State { get; init; }

    /// <summary>Why it is offline, or its last error if it is not healthy because of one; else null. For people.</summary>
    public string? Reason { get; init; }

    /// <summary>What the agent said if <see cref="Reason"/> is <c>overloaded</c>, such as that it cannot write its connection log; else null.</summary>
    public string? OverloadReason { get; init; }

    /// <summary>Why no agent reaches the service, until a connection succeeds. Null otherwise, and without <c>scope=cluster</c>.</summary>
    public string? ServiceError { get; init; }

    /// <summary>True if nothing has confirmed <see cref="ServiceError"/> for a minute, so that the service may be back.</summary>
    public bool IsServiceErrorStale { get; init; }

    /// <summary>Since when every request is an error; null if the last one was none.</summary>
    public DateTimeOffset? FailingSince { get; init; }

    /// <summary>When an upstream was last heard, while all are silent; otherwise null. Agents at other servers need <c>scope=cluster</c>.</summary>
    public DateTimeOffset? SilentSince { get; init; }

    /// <summary>Requests (TCP: connections) that ended (began) per second, over the last 10 s.</summary>
    public required double RequestsPerSecond { get; init; }

    /// <summary>Those of them that were errors: a status of 500 and above, cut off by the service, or a TCP connection that was refused.</summary>
    public required double ErrorsPerSecond { get; init; }

    /// <summary>Half of the requests of the last quarter of a minute took less; null if there were none. Accurate to a fifth.</summary>
    public double? MedianMilliseconds { get; init; }

    /// <summary>99 of a hundred requests of the last quarter of a minute took less; null if there were none. Accurate to a fifth.</summary>
    public double? P99Milliseconds { get; init; }

    /// <summary>Requests and streams in flight.</summary>
    public required int InFlight { get; init; }

    /// <summary>How many registrations of agents there are, at all nodes.</summary>
    public required int UpstreamCount { get; init; }

    /// <summary>Its upstreams; a list of many endpoints names 16 of each at the most.</summary>
    public required IReadOnlyList<UpstreamStatus> Upstreams { get; init; }

    /// <summary>The settings that are in force for it at this node. Null in a list of endpoints.</summary>
    public IReadOnlyList<EndpointSetting>? Settings { get; init; }

    /// <summary>
    /// True if all of its agents connect to the destination that a client names, and false if all lead to one service.
    /// Null if they differ, and in a list of endpoints.
    /// </summary>
    public bool? TakesDestinations { get; init; }

    /// <summary>True if a client of the proxy port needs a token for it. Null while it is offline, and in a list of endpoints.</summary>
    public bool? NeedsToken { get; init; }

    /// <summary>True if all of its agents say that they reach the service without TLS. Null while it is offline, and in a list of endpoints.</summary>
    public bool? IsServicePlain { get; init; }

    /// <summary>The customer whose record has it; null if none has, and without <c>scope=cluster</c>.</summary>
    public string? Customer { get; init; }

    /// <summary>The PicoWorkloadCluster whose <c>spec.endpoints</c> has it; null if none has, and in a list without <c>scope=cluster</c>.</summary>
    public string? WorkloadCluster { get; init; }

    /// <summary>The ServiceAccounts that its PicoEndpoint or its workload cluster's item lists. Null otherwise, and in a list of endpoints.</summary>
    public IReadOnlyList<string>? Clients { get; init; }

    /// <summary>Since when it is offline, and who served it last; null in every other state.</summary>
    public Outage? Outage { get; init; }

    /// <summary>Its figures at this node, and at the others that have any. Null in a list of endpoints, and without <c>scope=cluster</c>.</summary>
    public IReadOnlyList<EndpointAtNode>? Nodes { get; init; }

    /// <summary>The Kubernetes clusters whose pods serve it. Null in a list of endpoints, and without <c>scope=cluster</c>.</summary>
    public IReadOnlyList<ServingCluster>? Clusters { get; init; }

    /// <summary>Its refused or cut TCP connections, and conflicting access rules. Null in a list of endpoints, and without <c>scope=cluster</c>.</summary>
    public IReadOnlyList<CustomerWarning>? Warnings { get; init; }

    /// <summary>Projects <paramref name="snapshot"/>, and names at most <paramref name="mostUpstreams"/>.</summary>
    internal static EndpointStatus Of(EndpointSnapshot snapshot, int mostUpstreams)
    {
        var summary = snapshot.Summary;
        var upstreams = snapshot.Upstreams.ToArray();
        return new()
        {
            Id = snapshot.Id,
            Protocol = snapshot.Protocol,
            State = summary.State,
            Reason = summary.Reason,
            OverloadReason = summary.OverloadReason,
            ServiceError = snapshot.ServiceFailure?.Error,
            IsServiceErrorStale = snapshot.IsServiceErrorStale,
            FailingSince = summary.FailingSince,
            SilentSince = summary.SilentSince,
            RequestsPerSecond = summary.RequestsPerSecond,
            ErrorsPerSecond = summary.ErrorsPerSecond,
            MedianMilliseconds = summary.MedianMilliseconds,
            P99Milliseconds = summary.P99Milliseconds,
            InFlight = summary.InFlight,
            UpstreamCount = upstreams.Sum(static upstream => upstream.Weight),
            Upstreams = [.. upstreams.Take(mostUpstreams).Select(upstream => Describe(upstream, summary.Node))],
            Customer = snapshot.Declaration.Customer,
            WorkloadCluster = snapshot.Declaration.Item?.Cluster,
            Outage = snapshot.Outage,
        };
    }

    private static UpstreamStatus Describe(Upstream upstream, string ownNode) => new(
        upstream.NodeId.Length > 0 ? upstream.NodeId : ownNode,
        (upstream as LocalUpstream)?.Tunnel.Remote.Id ?? "",
        upstream.Description,
        !upstream.IsOpen ? "closed" : upstream.IsEjected ? "ejected" : "open",
        upstream.Weight,
        upstream.Outstanding,
        upstream.IdleCount);
}

/// <summary>One setting that is in force for an endpoint.</summary>
/// <param name="Name">Its name in an endpoint spec, such as <c>idle-timeout</c>.</param>
/// <param name="Value">Its value.</param>
/// <param name="Source">Who has set it: <c>PicoEndpoint</c>, <c>agent</c>, or the name of an option of the server.</param>
public sealed record EndpointSetting(string Name, string Value, string Source);

/// <summary>One upstream of an endpoint; those behind another node are one together.</summary>
/// <param name="NodeId">The node that holds its tunnel.</param>
/// <param name="AgentId">The agent's instance ID, as in <see cref="TunnelStatus.AgentId"/>; empty if it is behind another node.</param>
/// <param name="Description">Agent and address, for people.</param>
/// <param name="State"><c>open</c>, <c>ejected</c> (left out because opens failed) or <c>closed</c> (about to go).</param>
/// <param name="Count">How many registrations of agents it stands for: 1, or those of the other node.</param>
/// <param name="Outstanding">Requests and streams in flight through it, from this node.</param>
/// <param name="IdleStreams">Idle streams kept for the next requests.</param>
public sealed record UpstreamStatus(string NodeId, string AgentId, string Description, string State, int Count, int Outstanding, int IdleStreams);
