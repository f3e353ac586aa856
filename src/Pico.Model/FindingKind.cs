using System.Text.Json;

namespace Pico.Model;

/// <summary>What a kind of finding is about.</summary>
public enum FindingSubject
{
    /// <summary>The state of a customer or an endpoint. Some of these causes also explain a workload cluster's state.</summary>
    Site,

    /// <summary>The TCP connections to an endpoint. Only the servers see these findings.</summary>
    Connections,

    /// <summary>A customer's connected agents.</summary>
    Agents,

    /// <summary>A workload cluster's configuration.</summary>
    WorkloadCluster,

    /// <summary>A list that the servers share, such as the revoked tokens.</summary>
    File,

    /// <summary>A certificate of the servers or their ingress.</summary>
    Certificate,

    /// <summary>An option of the servers.</summary>
    Option,

    /// <summary>The load balancer between the agents and the servers.</summary>
    Balancer,

    /// <summary>A server's pod.</summary>
    Server,

    /// <summary>An endpoint that several sites serve.</summary>
    Endpoint,
}

/// <summary>How much a kind of finding matters.</summary>
public enum FindingSeverity
{
    /// <summary>It is shown with its subject, but is no problem, because it is intentional or too frequent.</summary>
    Notice,

    /// <summary>It is a problem, although its subject still works.</summary>
    Warning,

    /// <summary>Its subject does not work as it should.</summary>
    Error,
}

/// <summary>One row of <see cref="FindingTable"/>.</summary>
/// <param name="Cause">Identifies the row.</param>
/// <param name="Subject">What it is about.</param>
/// <param name="Severity">How much it matters.</param>
/// <param name="Label">Its name on the status page.</param>
public sealed record FindingKind(HealthCause Cause, FindingSubject Subject, FindingSeverity Severity, string Label)
{
    /// <summary>Its name in the Admin API, in filters and in metrics, such as <c>not_registered</c>.</summary>
    public string Code { get; } = JsonNamingPolicy.SnakeCaseLower.ConvertName(Cause.ToString());

    /// <summary>The reason of a Kubernetes condition or Event. The default is the cause's name.</summary>
    public string ConditionReason { get; init; } = Cause.ToString();

    /// <summary>The state in the list of problems, for a subject that has no state of its own.</summary>
    public string ProblemState { get; init; } = Severity == FindingSeverity.Error ? "failed" : "warning";

    /// <summary>True if a workload cluster with this finding is ignored as a whole, or its tokens are judged as another cluster's.</summary>
    public bool EscapesSuspension { get; init; }

    /// <summary>True if it belongs in the list of problems.</summary>
    public bool IsProblem => Severity != FindingSeverity.Notice;
}

/// <summary>One cause, with its explanation.</summary>
/// <param name="Cause">What is wrong.</param>
/// <param name="Reason">A human-readable explanation, in whole sentences.</param>
public sealed record HealthFinding(HealthCause Cause, string Reason)
{
    /// <summary>The affected certificate, list or option; empty in the verdict on a customer or an endpoint.</summary>
    public string Name { get; init; } = "";

    /// <summary>When the problem began; null if unknown.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Its row of <see cref="FindingTable"/>.</summary>
    public FindingKind Kind => FindingTable.Of(Cause);
}
