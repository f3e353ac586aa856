namespace Pico.Server.Admin.Fleet;

/// <summary>What the cluster's status has beyond one node's.</summary>
/// <param name="Customers">How many records there are.</param>
/// <param name="CustomersOffline">Those of them of which no endpoint has an agent, suspended ones left out.</param>
/// <param name="CustomersDegraded">Those of them of which an endpoint has trouble.</param>
/// <param name="EndpointsOffline">Endpoints without an agent that are expected or were lost. They are part of <c>totals.endpoints</c>.</param>
/// <param name="ProblemCount">How many problems there are.</param>
/// <param name="Problems">What is wrong, the most urgent first; the first 10.</param>
public sealed record ClusterSummary(
    int Customers, int CustomersOffline, int CustomersDegraded, int EndpointsOffline, int ProblemCount, IReadOnlyList<ClusterProblem> Problems)
{
    /// <summary>The customers that have an agent which is older than the node that answers. That is no problem.</summary>
    public int CustomersWithOldAgents { get; init; }
}

/// <summary>One thing that is wrong. A customer stands for its endpoints.</summary>
/// <param name="Kind"><c>node</c>, <c>customer</c>, <c>endpoint</c>, <c>client</c>, <c>port</c>, <c>file</c>, <c>option</c> or <c>certificate</c>;
/// <c>customers</c> or <c>endpoints</c> for many.</param>
/// <param name="Name">Its name, or how many they are.</param>
/// <param name="State">Its state, as in its own list; <c>warning</c> if nothing fails yet.</param>
/// <param name="Reason">Why, for people; null if that is not known.</param>
/// <param name="Since">Since when; null if that is not known.</param>
public sealed record ClusterProblem(string Kind, string Name, string State, string? Reason, DateTimeOffset? Since = null)
{
    /// <summary>True if no agent was seen or refused. Many such problems are listed as one.</summary>
    internal bool IsNeverSeen { get; init; }
}
