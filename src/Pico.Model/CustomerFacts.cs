using Pico.Model.Customers;

namespace Pico.Model;

/// <summary>The facts from which one customer's health is assessed.</summary>
/// <param name="Record">Its record.</param>
/// <param name="Presence">What the nodes know of its agents.</param>
/// <param name="Endpoints">What is known of each entry of the record, in order.</param>
public sealed record CustomerFacts(Customer Record, CustomerPresence Presence, IReadOnlyList<EndpointFacts> Endpoints)
{
    private const string NoneRegistered =
        "Its agent is connected, but has registered none of the customer's endpoints. Check its configuration and health checks.";

    /// <summary>How long a new agent may take to register, before a missing endpoint counts as a mistake.</summary>
    public static readonly TimeSpan TimeToRegister = TimeSpan.FromSeconds(3);

    /// <summary>What is wrong in its record.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>A ready node that has never read the customers' records, or null. See <see cref="FleetSnapshot.NodeWithoutRecords"/>.</summary>
    public string? NodeWithoutRecords { get; init; }

    /// <summary>The TCP connections to its endpoints that were lately refused or cut.</summary>
    public IReadOnlyList<TcpTrouble> Troubles { get; init; } = [];

    /// <summary>When its last agent was last heard; null while it has an agent, or if that is unknown.</summary>
    public DateTimeOffset? LastHeardAt
    {
        get
        {
            var isPresent = HasAgent || IsServed;
            var beforeLoss = LastLoss?.LastSeen?.LastHeardAt ?? LastLoss?.Since;
            return isPresent ? null : LastDeparture?.LastHeardAt ?? beforeLoss;
        }
    }

    /// <summary>Its last tunnel that ended; null if that was long before its outage, since the agent has then merely switched tunnels.</summary>
    public Departure? LastDeparture => !IsServed && Presence.LastSeen?.At < LastLoss?.Since - Outage.Slack ? null : Presence.LastSeen;

    private bool HasAgent => Presence.Agents.Count > 0;

    private bool IsServed => Endpoints.Count > 0 ? Endpoints.Any(static endpoint => endpoint.IsServed) : HasAgent;

    private Outage? LastLoss => Endpoints.Select(static endpoint => endpoint.Outage).Where(static o => o is { WasServed: true }).MaxBy(static o => o!.Since);

    private string? Mistake => Problems is [var first, ..] ? $"Its PicoCustomer is invalid: {first}." : null;

    /// <summary>Judges the customer and its endpoints.</summary>
    public CustomerHealth Assess(DateTimeOffset now)
    {
        var endpoints = Endpoints.Select(endpoint => Assess(endpoint, now)).ToList();
        var (state, (cause, reason)) = Record.IsSuspended ? (CustomerState.Suspended, WhySuspended())
            : !IsServed ? (CustomerState.Offline, WhyOffline(now))
            : WhyDegraded(endpoints) is { } trouble ? (CustomerState.Degraded, trouble)
            : (CustomerState.Connected, (HealthCause.None, null));
        var since = HasAgent ? Presence.Agents[0].ConnectedAt : IsServed ? null : LastLoss?.Since ?? Presence.LastSeen?.At;
        var ofConnections = Record.IsSuspended || Troubles.Count == 0 ? [] : TcpWarnings.Of(Troubles);
        return new CustomerHealth(state, cause, reason, since, endpoints, [.. ofConnections, .. AgentWarnings.Of(Record, Presence, now)])
        {
            DegradedSince = state == CustomerState.Degraded && FindWorst(endpoints) is { } worst ? Endpoints[endpoints.IndexOf(worst)].UnhealthySince : null,
        };
    }

    private static EndpointHealth? FindWorst(List<EndpointHealth> endpoints) =>
        endpoints.Where(static endpoint => endpoint.State != EndpointState.Healthy).MaxBy(static endpoint => endpoint.State);

    private static (HealthCause, string?) WhyRefused(Refusal refusal) => refusal.IsOutdated
        ? (HealthCause.RecordChanged, "The PicoCustomer has changed since its agent was refused. A running agent retries within a minute.")
        : (HealthCause.Refused, refusal.Reason);

    private static string? ExplainFailedService(Outage? outage, DateTimeOffset now) =>
        outage is { LastRefusal: null, LastSeen.IsServiceFailing: true } ? $"For {EndpointHealth.Round(now - outage.Since)}. {outage.LastSeen.Reason}" : null;

    private EndpointHealth Assess(EndpointFacts endpoint, DateTimeOffset now)
    {
        var health = EndpointHealth.Assess(endpoint, Presence.ServiceErrorOf(endpoint.Id), Presence.IsUnresponsive(endpoint.Id));
        if (Record.IsSuspended)
            return health with { Cause = HealthCause.Suspended };
        if (endpoint.Conflict is { } conflict)
            return health with { Cause = HealthCause.InvalidRecord, Reason = conflict };
        if (!endpoint.IsServed && Suspension.IsNamedIn(health.Reason))
            health = health with { Cause = HealthCause.RecordChanged, Reason = Suspension.Lifted };
        if (endpoint.IsServed || !HasAgent)
            return health;
        var reason =
            health.Cause is HealthCause.NeverSeen or HealthCause.RecordChanged ? "The connected agent has not registered this endpoint." : health.Reason;
        return health with { Cause = WhyUnregistered(now), Reason = ExplainFailedService(endpoint.Outage, now) ?? reason };
    }

    private HealthCause WhyUnregistered(DateTimeOffset now) =>
        Presence.Agents.Any(agent => now - agent.ConnectedAt < TimeToRegister) ? HealthCause.Registering : HealthCause.NotRegistered;

    // A mistake in a record can suspend the customer, so report that mistake as the reason.
    private (HealthCause, string?) WhySuspended() => HasAgent
        ? (HealthCause.StillConnected, "An agent is still connected. If this persists, a server has an outdated PicoCustomer.")
        : (HealthCause.Suspended, Mistake);

    private (HealthCause, string?) WhyOffline(DateTimeOffset now)
    {
        var (loss, departure) = (LastLoss, LastDeparture);
        // Ignore a refusal from before the outage.
        var refusal = Presence.LastRefusal?.At < (loss?.Since ?? departure?.At) ? null : Presence.LastRefusal;
        var answer = refusal is { IsOutdated: false } && !Suspension.IsNamedIn(refusal.Reason) ? refusal.Reason : null;
        if (HasAgent)
            return (WhyUnregistered(now), answer ?? ExplainFailedService(loss, now) ?? NoneRegistered);
        if (NodeWithoutRecords is { } node)
            return (HealthCause.RecordsNotRead, $"Server {node} has not loaded the PicoCustomers, so it rejects all customers.");
        if (Record.Credentials.All(credential => credential.Expires <= now))
            return (HealthCause.NoCredential, answer ?? Mistake ?? "Its PicoCustomer has no currently valid secret.");
        if (Suspension.IsNamedIn(refusal?.Reason ?? departure?.Reason ?? loss?.Explain()))
            return (HealthCause.RecordChanged, Suspension.Lifted);
        if (refusal is not null)
            return WhyRefused(refusal);
        if ((departure?.Reason ?? loss?.Explain()) is { } reason)
            return (HealthCause.Departed, reason);
        return Mistake is { } mistake ? (HealthCause.InvalidRecord, mistake) : (HealthCause.NeverSeen, Outage.NeverSeen);
    }

    private (HealthCause, string?)? WhyDegraded(List<EndpointHealth> endpoints)
    {
        if (FindWorst(endpoints) is { } worst)
            return (worst.Cause, $"{worst.Id} is {EndpointStates.NameOf(worst.State)}{(worst.Reason is null ? "." : $": {worst.Reason}")}");
        if (endpoints.Count == 0 && Presence.IsUnresponsive())
            return (HealthCause.Unresponsive, "Its agents are not responding.");
        return Mistake is { } mistake ? (HealthCause.InvalidRecord, mistake) : null;
    }
}
