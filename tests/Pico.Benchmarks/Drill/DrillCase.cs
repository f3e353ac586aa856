namespace Pico.Benchmarks.Drill;

/// <summary>What the receiver got in one case.</summary>
/// <param name="FaultAt">When the fault began.</param>
/// <param name="Received">All notifications, also those from before the fault.</param>
internal sealed record DrillResult(DateTimeOffset FaultAt, IReadOnlyList<Notification> Received)
{
    /// <summary>The notifications of firing alerts. An alert that resolves and fires again counts twice.</summary>
    public IReadOnlyList<Notification> Alerts { get; } = [.. Received.Where(notification => notification.IsFiring)];

    /// <summary>The result of the same case with the baseline; null if that has not run.</summary>
    public DrillResult? Baseline { get; init; }
}

/// <summary>One fault, and what the person on call may get for it.</summary>
/// <param name="Name">Its name for <c>--only</c>.</param>
/// <param name="Title">What happens.</param>
/// <param name="Duration">How long the receiver listens from the start of the fault.</param>
/// <param name="Play">Causes the fault.</param>
/// <param name="Goal">What the receiver must get, in words.</param>
/// <param name="IsMet">Judges that. Null means that the result is only reported.</param>
internal sealed record DrillCase(string Name, string Title, TimeSpan Duration, Func<DrillFleet, Task> Play, string Goal, Func<DrillResult, bool?> IsMet)
{
    /// <summary>How many of the sites are workload clusters. The others are customers.</summary>
    public int Clusters { get; init; } = 12;

    /// <summary>True if no client uses the databases.</summary>
    public bool HasIdleDatabases { get; init; }

    /// <summary>True if the baseline plays it too.</summary>
    public bool IsCompared { get; init; }

    /// <summary>How long the upstream port's certificate is valid, from the start of the fleet.</summary>
    public TimeSpan CertificateLifetime { get; init; } = TimeSpan.FromDays(90);
}
