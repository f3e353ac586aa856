namespace Pico.Model;

/// <summary>An endpoint's health and traffic for one node's clients. The members match those of <c>EndpointStatus</c>.</summary>
public sealed record EndpointAtNode
{
    /// <summary>The endpoint's ID.</summary>
    public required string Id { get; init; }

    /// <summary>The node.</summary>
    public required string Node { get; init; }

    /// <summary>The endpoint's health.</summary>
    public required EndpointState State { get; init; }

    /// <summary>Why it is not healthy; else null.</summary>
    public string? Reason { get; init; }

    /// <summary>What the agent said if <see cref="Reason"/> is <c>overloaded</c>; else null.</summary>
    public string? OverloadReason { get; init; }

    /// <summary>When the current run of failed requests began; null if the last request succeeded.</summary>
    public DateTimeOffset? FailingSince { get; init; }

    /// <summary>When an upstream was last heard, while all are silent; otherwise null. Only the server that holds a tunnel knows this of its agent.</summary>
    public DateTimeOffset? SilentSince { get; init; }

    /// <summary>Requests (TCP: connections) per second, over the last 10 s.</summary>
    public double RequestsPerSecond { get; init; }

    /// <summary>Errors per second, over the last 10 s.</summary>
    public double ErrorsPerSecond { get; init; }

    /// <summary>The median duration of recent requests; null if there were none.</summary>
    public double? MedianMilliseconds { get; init; }

    /// <summary>The 99th percentile of recent request durations; null if there were none.</summary>
    public double? P99Milliseconds { get; init; }

    /// <summary>Requests and streams in flight.</summary>
    public int InFlight { get; init; }

    /// <summary>Adds the figures of <paramref name="others"/>. The state is the worst one, and the latencies are the slowest node's.</summary>
    public EndpointAtNode Merge(IReadOnlyList<EndpointAtNode> others)
    {
        ArgumentNullException.ThrowIfNull(others);
        if (others.Count == 0)
            return this;
        // Only this node's routes decide whether the endpoint is offline.
        var worst = others.Where(other => other.State > State && other.State != EndpointState.Offline).MaxBy(static other => other.State) ?? this;
        var explained = worst.Reason is null ? this : worst;
        EndpointAtNode[] all = [.. others, this];
        var firstFailure = all.Where(static each => each.State >= EndpointState.Failing).Min(static each => each.FailingSince);
        return this with
        {
            State = worst.State,
            Reason = explained.Reason,
            OverloadReason = explained.OverloadReason,
            FailingSince = firstFailure ?? worst.FailingSince ?? FailingSince,
            SilentSince = all.Max(static each => each.SilentSince),
            RequestsPerSecond = all.Sum(static each => each.RequestsPerSecond),
            ErrorsPerSecond = all.Sum(static each => each.ErrorsPerSecond),
            MedianMilliseconds = all.Max(static each => each.MedianMilliseconds),
            P99Milliseconds = all.Max(static each => each.P99Milliseconds),
            InFlight = all.Sum(static each => each.InFlight),
        };
    }
}
