namespace Pico.Server.Admin.Fleet.Problems;

/// <summary>The cluster-wide part of the status.</summary>
/// <param name="Customers">How many records there are.</param>
/// <param name="CustomersOffline">How many customers are <c>offline</c>. Suspended customers are not counted.</param>
/// <param name="CustomersDegraded">How many customers are <c>degraded</c>.</param>
/// <param name="EndpointsOffline">Endpoints without an agent that are expected or were lost. They are part of <c>totals.endpoints</c>.</param>
/// <param name="ProblemCount">How many problems there are.</param>
/// <param name="Problems">What is wrong, the most urgent first; the first 10.</param>
public sealed record ClusterSummary(
    int Customers, int CustomersOffline, int CustomersDegraded, int EndpointsOffline, int ProblemCount, IReadOnlyList<ClusterProblem> Problems)
{
    /// <summary>What is wrong, with one item for all problems of one cause; the first 10.</summary>
    public IReadOnlyList<ClusterProblem> ProblemGroups { get; init; } = [];

    /// <summary>How many such items there are.</summary>
    public int ProblemGroupCount { get; init; }

    /// <summary>The number of customers with an agent older than the answering node. These are not listed as problems.</summary>
    public int CustomersWithOldAgents { get; init; }

    /// <summary>How many workload clusters there are.</summary>
    public int WorkloadClusters { get; init; }

    /// <summary>How many of them are <c>offline</c> although they should be connected.</summary>
    public int WorkloadClustersOffline { get; init; }

    /// <summary>How many of them are <c>invalid</c>.</summary>
    public int WorkloadClustersInvalid { get; init; }
}

/// <summary>One problem in the cluster. Problems of a customer's endpoints are listed under the customer.</summary>
/// <param name="Kind"><c>node</c>, <c>customer</c>, <c>endpoint</c>, <c>client</c>, <c>port</c>, <c>file</c>, <c>option</c>, <c>certificate</c>,
/// <c>token</c>, <c>cluster</c> (a workload cluster) or <c>balancer</c>; the plural, such as <c>clusters</c>, for many.</param>
/// <param name="Name">The subject's name, or a count for a group.</param>
/// <param name="State">The subject's state, such as <c>offline</c>; <c>warning</c> if nothing fails yet.</param>
/// <param name="Reason">A human-readable explanation; null if unknown.</param>
/// <param name="Since">When the problem began; null if unknown.</param>
public sealed record ClusterProblem(string Kind, string Name, string State, string? Reason, DateTimeOffset? Since = null)
{
    /// <summary>The code of its row of <see cref="Model.FindingTable"/>; null if it has none.</summary>
    public string? Cause { get; init; }

    /// <summary>How many subjects it stands for.</summary>
    public int Count { get; init; } = 1;

    /// <summary>True if no agent was seen or refused. Many such problems are listed as one.</summary>
    internal bool IsNeverSeen { get; init; }
}
