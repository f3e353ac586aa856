namespace Pico.Model;

/// <summary>What one server, or several together, know of a workload cluster. It changes only when something happens, and compares by value.</summary>
/// <param name="Setup">Its configuration.</param>
public sealed record WorkloadClusterReport(WorkloadClusterSetup Setup)
{
    /// <summary>Since when running servers have had it as valid, invalid or suspended, whichever it is now. Null while they are starting.</summary>
    public DateTimeOffset? SetupSince { get; init; }

    /// <summary>Since when its oldest responsive tunnel has been responsive; null if it has none.</summary>
    public DateTimeOffset? ConnectedSince { get; init; }

    /// <summary>The last agent that left or fell silent; null if none has. A server omits it while it has a responsive tunnel.</summary>
    public Departure? LastSeen { get; init; }

    /// <summary>When a server last stopped counting a tunnel. For a silent agent, that is later than <see cref="LastSeen"/>.</summary>
    public DateTimeOffset? LossNoticedAt { get; init; }

    /// <summary>The last refusal of a token that the cluster's own key had signed; null if there was none under this configuration.</summary>
    public Refusal? LastRefusal { get; init; }

    /// <summary>True if it has responsive tunnels, and none of them serves an endpoint.</summary>
    public bool ServesNothing { get; init; }

    /// <summary>The first registration that those tunnels were refused; null if there is none, or unless <see cref="ServesNothing"/>.</summary>
    public Refusal? RefusedRegistration { get; init; }

    /// <summary>The refused renewal of the responsive tunnel that closes first; null if there is none.</summary>
    public RefusedRenewal? RefusedRenewal { get; init; }

    /// <summary>What needs attention whatever the cluster's state is; null if nothing does.</summary>
    public WorkloadClusterFinding? FindWarning()
    {
        List<WorkloadClusterFinding> found = [];
        if (RefusedRenewal is { } renewal)
            found.Add(WorkloadClusterFinding.Of(HealthCause.RenewalRefused, renewal.Explain()));
        if (Setup.Warning is { } warning)
            found.Add(warning);
        if (RefusedRegistration is { } refusal)
            found.Add(WorkloadClusterFinding.Of(HealthCause.EndpointsRefused, $"Its agents are connected, but serve no endpoint. {refusal.Reason}"));
        return found is [var first, ..] ? first with { Message = string.Join(' ', found.Select(static each => each.Message)) } : null;
    }

    /// <summary>Joins one or more servers' reports of one cluster. The newest configuration wins, and then the worst.</summary>
    public static WorkloadClusterReport Merge(IReadOnlyCollection<WorkloadClusterReport> parts)
    {
        var setup = parts.Select(static part => part.Setup)
            .MaxBy(static each => (each.Generation, each.IsSuspended, each.Fault is not null, each.Warning is not null, each.IsSuspendedInEffect()))!;
        var connected = parts.Where(static part => part.ConnectedSince is not null).ToList();
        var servesNothing = connected.Count > 0 && connected.TrueForAll(static part => part.ServesNothing);
        return new(setup)
        {
            SetupSince = parts.Where(part => HaveSameEffect(part.Setup, setup)).Min(static part => part.SetupSince),
            ConnectedSince = parts.Min(static part => part.ConnectedSince),
            LastSeen = parts.Select(static part => part.LastSeen).MaxBy(static departure => departure?.At),
            LossNoticedAt = parts.Max(static part => part.LossNoticedAt),
            LastRefusal = parts.Select(static part => part.LastRefusal).MaxBy(static refusal => refusal?.At),
            ServesNothing = servesNothing,
            RefusedRegistration = servesNothing ? connected.Select(static part => part.RefusedRegistration).MinBy(static refusal => refusal?.At) : null,
            RefusedRenewal = RefusedRenewal.MostUrgent(parts.Select(static part => part.RefusedRenewal)),
        };
    }

    /// <summary>True if both are suspended, both invalid, or both valid.</summary>
    public static bool HaveSameEffect(WorkloadClusterSetup first, WorkloadClusterSetup second) => EffectOf(first) == EffectOf(second);

    private static WorkloadClusterState? EffectOf(WorkloadClusterSetup setup)
    {
        if (setup.IsSuspendedInEffect())
            return WorkloadClusterState.Suspended;
        return setup.IsSuspended || setup.Fault is not null ? WorkloadClusterState.Invalid : null;
    }
}

/// <summary>A workload cluster's agents at one server. Only other servers ask for them.</summary>
/// <param name="Name">The cluster.</param>
/// <param name="Agents">The IDs of its responsive agents.</param>
/// <param name="Software">Their software and versions, each once.</param>
/// <param name="Endpoints">The endpoints that they serve.</param>
/// <param name="UnresponsiveEndpoints">The endpoints that its unresponsive agents still hold.</param>
public sealed record WorkloadClusterAgents(
    string Name, IReadOnlyList<string> Agents, IReadOnlyList<string> Software, IReadOnlyList<string> Endpoints, IReadOnlyList<string> UnresponsiveEndpoints);
