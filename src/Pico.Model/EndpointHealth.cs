namespace Pico.Model;

/// <summary>What is known of one endpoint.</summary>
/// <param name="Id">Its ID.</param>
/// <param name="IsServed">
/// True if the endpoint has an agent. Nodes take this from their route table, so that a missing peer report makes no endpoint look offline.
/// </param>
public sealed record EndpointFacts(string Id, bool IsServed)
{
    /// <summary>Since when it is offline and why; null if it is served, or that is not known.</summary>
    public Outage? Outage { get; init; }

    /// <summary>Why the customer that lists it cannot have the ID; null if it can.</summary>
    public string? Conflict { get; init; }

    /// <summary>The worst state that any node derives from the endpoint's tunnels and requests.</summary>
    public EndpointState StateByTraffic { get; init; }

    /// <summary>The error behind <see cref="StateByTraffic"/>; null if there was none.</summary>
    public string? TrafficError { get; init; }

    /// <summary>How long ago its service last failed, if it may have recovered unnoticed; otherwise null.</summary>
    public TimeSpan? ServiceErrorAge { get; init; }

    /// <summary>Since when it is offline, silent or failing; null if it is healthy, or that is not known.</summary>
    public DateTimeOffset? UnhealthySince { get; init; }
}

/// <summary>The verdict on one endpoint.</summary>
/// <param name="Id">Its ID.</param>
/// <param name="State">The overall state.</param>
/// <param name="Cause">Why it is not healthy.</param>
/// <param name="Reason">A human-readable explanation; null if the endpoint is healthy, or nothing more is known.</param>
public sealed record EndpointHealth(string Id, EndpointState State, HealthCause Cause, string? Reason)
{
    /// <summary>The reason for <see cref="HealthCause.Unresponsive"/>.</summary>
    public const string NoAnswer = "its agents are not responding";

    /// <summary>True if an agent reaches the endpoint's service, as far as is known, even if the service returns errors.</summary>
    public bool IsReady => Cause is HealthCause.None or HealthCause.RequestsFail;

    /// <summary>Judges an endpoint. <paramref name="serviceError"/> is null unless the service failed at every agent.</summary>
    /// <remarks>
    /// <paramref name="isUnresponsive"/> is true if all of the endpoint's agents are unresponsive (<see cref="PresentAgent.IsUnresponsive"/>).
    /// </remarks>
    public static EndpointHealth Assess(EndpointFacts facts, string? serviceError, bool isUnresponsive)
    {
        var (id, state) = (facts.Id, facts.StateByTraffic);
        if (!facts.IsServed)
            return new(id, EndpointState.Offline, CauseOf(facts.Outage), facts.Outage?.Explain());
        if (isUnresponsive)
            return new(id, EndpointState.Unavailable, HealthCause.Unresponsive, NoAnswer);
        // Error rates decay when clients give up, so a failed service counts as failing until it accepts a connection.
        if (serviceError is not null)
        {
            var reason = facts.TrafficError is { } ofClients ? $"{ofClients}. {serviceError}" : AddAge(serviceError, facts.ServiceErrorAge);
            return new(id, state < EndpointState.Failing ? EndpointState.Failing : state, HealthCause.ServiceUnreachable, reason);
        }

        return state == EndpointState.Healthy
            ? new(id, state, HealthCause.None, null)
            : new(id, state, HealthCause.RequestsFail, facts.TrafficError ?? "tunnels to this endpoint are temporarily excluded from load balancing");
    }

    /// <summary>Says how old an error is, unless <paramref name="age"/> is null. The age comes first, because tables cut a long reason.</summary>
    public static string AddAge(string error, TimeSpan? age) => age is { } known ? $"As of {Round(known)} ago: {error}" : error;

    /// <summary>An age in whole minutes or hours, so that a text with it seldom changes.</summary>
    internal static string Round(TimeSpan age) => age switch
    {
        { TotalMinutes: < 1 } => "less than 1 min",
        { TotalHours: < 2 } => $"{(int)age.TotalMinutes} min",
        _ => $"{(int)age.TotalHours} h",
    };

    private static HealthCause CauseOf(Outage? outage) => outage switch
    {
        { LastRefusal: not null } => HealthCause.Refused,
        { WasServed: true } => HealthCause.Departed,
        _ => HealthCause.NeverSeen,
    };
}
