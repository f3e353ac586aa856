namespace Pico.Model;

/// <summary>How one server has a workload cluster configured: by a PicoWorkloadCluster, or by an issuer with <c>namespaces</c> in its options.</summary>
/// <param name="Name">The cluster's name. An issuer and a resource that waits for its name are one cluster.</param>
/// <param name="IsResource">True if a PicoWorkloadCluster defines it; false if an issuer in the options does.</param>
public sealed record WorkloadClusterSetup(string Name, bool IsResource)
{
    /// <summary>The UID of the resource with this name, also if it waits; null if there is none.</summary>
    public string? Uid { get; init; }

    /// <summary>The generation of that resource.</summary>
    public long Generation { get; init; }

    /// <summary>True if the resource has <c>spec.suspended</c>. See <see cref="FindSuspensionGap"/> for whether that stops its agents.</summary>
    public bool IsSuspended { get; init; }

    /// <summary>Why the cluster is invalid, such as unreadable keys; null if it is valid.</summary>
    public WorkloadClusterFinding? Fault { get; init; }

    /// <summary>What needs attention although agents are admitted, such as a key that another cluster also has; null if nothing does.</summary>
    public WorkloadClusterFinding? Warning { get; init; }

    /// <summary>Why the resource is not in effect while the issuer of the same name is; otherwise null.</summary>
    public WorkloadClusterFinding? Waiting { get; init; }

    /// <summary>Why the suspension does not decide whether its agents are admitted; null if it does, or if the cluster is not suspended.</summary>
    public WorkloadClusterFinding? FindSuspensionGap() => this switch
    {
        { IsSuspended: false } => null,
        { Fault: { } fault } when EscapesSuspension(fault) => fault with { Message = $"The suspension has no effect. {fault.Message}" },
        { Warning: { } warning } when EscapesSuspension(warning) => warning with { Message = $"The suspension does not cover all keys. {warning.Message}" },
        _ => null,
    };

    /// <summary>True if the cluster is suspended, and the servers therefore refuse its agents.</summary>
    public bool IsSuspendedInEffect() => IsSuspended && FindSuspensionGap() is null;

    private static bool EscapesSuspension(WorkloadClusterFinding finding) => finding.FindKind() is { EscapesSuspension: true } && !finding.IsRivalSuspended;
}

/// <summary>Something that a server has found in a workload cluster's configuration.</summary>
/// <param name="Reason">The <see cref="FindingKind.ConditionReason"/> of its row. It is text, because a later version may have other rows.</param>
/// <param name="Message">The problem and its remedy, in whole sentences.</param>
public sealed record WorkloadClusterFinding(string Reason, string Message)
{
    /// <summary>True if a key is in use, but all who take precedence for it are suspended.</summary>
    public bool IsRivalSuspended { get; init; }

    /// <summary>Creates a finding from its row of <see cref="FindingTable"/>.</summary>
    public static WorkloadClusterFinding Of(HealthCause cause, string message) => new(FindingTable.Of(cause).ConditionReason, message);

    /// <summary>Returns its row of <see cref="FindingTable"/>; null if only a later version has that.</summary>
    public FindingKind? FindKind() => FindingTable.About(FindingSubject.WorkloadCluster).FirstOrDefault(kind => kind.ConditionReason == Reason);
}
