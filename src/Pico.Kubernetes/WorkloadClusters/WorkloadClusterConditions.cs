using k8s.Models;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.Resources;
using Pico.Model;
using static Pico.Kubernetes.Resources.PicoWorkloadClusterStatus;

namespace Pico.Kubernetes.WorkloadClusters;

/// <summary>Turns the model's health verdict into a PicoWorkloadCluster status. It uses no clock or API server.</summary>
/// <param name="cluster">The resource, with its last status.</param>
/// <param name="now">The transition time of conditions that change.</param>
internal sealed class WorkloadClusterConditions(PicoWorkloadCluster cluster, DateTimeOffset now)
{
    private const string Accepted = StatusWriter.Accepted;
    private const string Ready = StatusWriter.Ready;
    private const string SuspendedMessage = "The servers reject this cluster's agents while spec.suspended is true.";

    /// <summary>Returns the status of a resource whose current spec the servers have judged.</summary>
    public PicoWorkloadClusterStatus Evaluated(WorkloadClusterReport report, WorkloadClusterHealth health)
    {
        var setup = report.Setup;
        var obstacle = setup.Waiting ?? setup.Fault;
        var accepted = obstacle is null
            ? Condition(Accepted, "True", Accepted, "The spec is valid.")
            : Condition(Accepted, "False", obstacle.Reason, obstacle.Message);
        var connected = Connection(health);
        var warning = report.FindWarning() is { } found ? Condition(Warning, "True", found.Reason, found.Message) : null;
        return Status(accepted, connected, Readiness(setup, health, connected, warning), warning);
    }

    /// <summary>Returns the status of a resource that this Helm release does not serve. <paramref name="verdict"/> says why.</summary>
    public PicoWorkloadClusterStatus Unserved(Verdict verdict) => Status(
        Condition(Accepted, "False", verdict.Reason, verdict.Message),
        LastConnection(verdict.Reason, verdict.Message),
        Condition(Ready, "False", verdict.Reason, verdict.Message));

    /// <summary>Returns the status of a resource on which the controller has no current report. The servers may still admit its agents.</summary>
    public PicoWorkloadClusterStatus Unknown(string reason, string message) => Status(
        Condition(Accepted, "Unknown", reason, message),
        LastConnection(reason, message),
        Condition(Ready, "Unknown", reason, message));

    // An offline cluster stays offline until a server reports an agent, because only this condition remembers since when.
    private V1Condition? LastConnection(string reason, string message) => cluster.Status?.Connection switch
    {
        null => null,
        { Status: "False" } offline => offline,
        _ => Condition(Connected, "Unknown", reason, message),
    };

    private V1Condition Connection(WorkloadClusterHealth health)
    {
        var isSuspended = health.State == WorkloadClusterState.Suspended;
        var whyOffline = isSuspended ? SuspendedMessage : health.Connection.Reason ?? "";
        var condition = health.Connection switch
        {
            { IsConnected: true } => Condition(Connected, "True", "AgentsConnected", "At least one agent is connected."),
            { Since: null } => Condition(Connected, "False", NeverConnected, whyOffline),
            _ => Condition(Connected, "False", isSuspended ? Suspended : NotConnected, whyOffline),
        };
        if (health.Connection.Since is { } since)
            condition.LastTransitionTime = DateTime.UnixEpoch.AddSeconds(since.ToUnixTimeSeconds());
        return condition;
    }

    // 'kubectl get -o wide' shows only this condition's message, so that has the warning too.
    private V1Condition Readiness(WorkloadClusterSetup setup, WorkloadClusterHealth health, V1Condition connected, V1Condition? warning)
    {
        if (health.State == WorkloadClusterState.Suspended)
            return Condition(Ready, "False", Suspended, health.Reason ?? $"{SuspendedMessage} {warning?.Message}".TrimEnd());
        if ((setup.FindSuspensionGap() ?? setup.Waiting ?? setup.Fault) is { } obstacle)
            return Condition(Ready, "False", obstacle.Reason, obstacle.Message);
        if (health.State == WorkloadClusterState.Connected)
            return Condition(Ready, "True", Ready, $"{connected.Message} {warning?.Message}".TrimEnd());
        var reason = health.Cause == HealthCause.Refused ? FindingTable.Of(health.Cause).ConditionReason : connected.Reason;
        return Condition(Ready, "False", reason, connected.Message);
    }

    private V1Condition Condition(string type, string status, string reason, string message) =>
        StatusWriter.Condition(cluster.Metadata, cluster.Status?.Conditions, type, (status, reason, message), now);

    private PicoWorkloadClusterStatus Status(params V1Condition?[] conditions) =>
        new() { ObservedGeneration = cluster.Metadata.Generation, Conditions = [.. conditions.OfType<V1Condition>()] };
}
