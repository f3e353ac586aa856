using System.Text.Json.Serialization;

namespace Pico.Model;

/// <summary>What one server, or several together, know of a customer's agents. It changes only when something happens, and holds no secret.</summary>
/// <param name="Name">The name of the customer's record.</param>
/// <param name="Agents">Its connected agents, each once, the oldest first; at most <see cref="MaxAgents"/>.</param>
/// <param name="LastSeen">The last tunnel that ended; null if none has.</param>
/// <param name="LastRefusal">The last refused tunnel or registration; null if there was none.</param>
public sealed record CustomerPresence(string Name, IReadOnlyList<PresentAgent> Agents, Departure? LastSeen = null, Refusal? LastRefusal = null)
{
    /// <summary>The maximum number of agents listed per customer.</summary>
    public const int MaxAgents = 16;

    /// <summary>
    /// Agents that serve the customer's endpoints with a token instead of its secret; null if there are none. Each lists only those endpoints.
    /// </summary>
    public IReadOnlyList<PresentAgent>? TokenAgents { get; init; }

    /// <summary>Joins what several servers know of the customer <paramref name="name"/>.</summary>
    public static CustomerPresence Merge(string name, IReadOnlyCollection<CustomerPresence> parts) => new(
        name,
        PresentAgent.Merge(parts.SelectMany(static part => part.Agents)),
        parts.Select(static part => part.LastSeen).MaxBy(static departure => departure?.At),
        parts.Select(static part => part.LastRefusal).MaxBy(static refusal => refusal?.At))
    {
        TokenAgents = parts.Any(static part => part.TokenAgents is not null) ? PresentAgent.Merge(parts.SelectMany(static p => p.TokenAgents ?? [])) : null,
    };

    /// <summary>True if <paramref name="after"/> has fewer agents or fewer working endpoints than <paramref name="before"/>.</summary>
    public static bool IsWorse(CustomerPresence before, CustomerPresence after) =>
        after.Agents.Count < before.Agents.Count || after.CountAnswering() < before.CountAnswering();

    /// <summary>True if an agent has registered the endpoint.</summary>
    public bool Serves(string endpointId) => Registrations().Any(each => each.Endpoint.Id == endpointId);

    /// <summary>True if the customer has agents, and all of them are unresponsive.</summary>
    public bool IsUnresponsive() => AreUnresponsive(AllAgents());

    /// <summary>True if agents have registered the endpoint, and all of those are unresponsive.</summary>
    public bool IsUnresponsive(string endpointId) => AreUnresponsive(AllAgents().Where(agent => agent.Endpoints.Any(served => served.Id == endpointId)));

    /// <summary>Why the endpoint's service does not answer; null unless it failed at every agent that has the endpoint.</summary>
    public string? ServiceErrorOf(string endpointId) => ServiceOf(endpointId)?.Error;

    /// <summary>The current state of the endpoint's service across all agents (<see cref="ServiceChange.Merge"/>).</summary>
    public ServiceChange? ServiceOf(string endpointId) =>
        ServiceChange.Merge(Registrations().Where(each => each.Endpoint.Id == endpointId).Select(static each => (each.Agent, each.Endpoint.Service)));

    /// <summary>Compares by value, including the lists.</summary>
    public bool Equals(CustomerPresence? other) =>
        other is not null
        && (Name, LastSeen, LastRefusal) == (other.Name, other.LastSeen, other.LastRefusal)
        && Agents.SequenceEqual(other.Agents)
        && (TokenAgents ?? []).SequenceEqual(other.TokenAgents ?? []);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Name, Agents.Count);

    private static bool AreUnresponsive(IEnumerable<PresentAgent> agents) => agents.Any() && agents.All(static agent => agent.IsUnresponsive);

    private IEnumerable<PresentAgent> AllAgents() => Agents.Concat(TokenAgents ?? []);

    private IEnumerable<(string Agent, ServedEndpoint Endpoint)> Registrations() =>
        AllAgents().SelectMany(static agent => agent.Endpoints, static (agent, endpoint) => (agent.Id, endpoint));

    private int CountAnswering() =>
        Registrations().Select(static each => each.Endpoint.Id).Distinct().Count(id => ServiceErrorOf(id) is null && !IsUnresponsive(id));
}

/// <summary>A connected agent of a customer.</summary>
/// <param name="Id">The ID of its process.</param>
/// <param name="Name">Its name, by default its machine's.</param>
/// <param name="Software">Its software and version.</param>
/// <param name="Address">The IP address that it connects from.</param>
/// <param name="ConnectedAt">When its oldest open tunnel began.</param>
/// <param name="Credential">The fingerprint of its secret.</param>
/// <param name="Endpoints">What it has registered, in order.</param>
public sealed record PresentAgent(
    string Id, string Name, string Software, string Address, DateTimeOffset ConnectedAt, string Credential, IReadOnlyList<ServedEndpoint> Endpoints)
{
    /// <summary>How long an agent may be silent before its endpoints are no longer ready. Most network interruptions are shorter.</summary>
    public static readonly TimeSpan UnresponsiveAfter = TimeSpan.FromSeconds(30);

    /// <summary>True if none of its tunnels answers. The agent may be gone, but the nodes still keep its tunnels.</summary>
    public bool IsSilent { get; init; }

    /// <summary>True if each of its tunnels has been silent for <see cref="UnresponsiveAfter"/>.</summary>
    public bool IsUnresponsive { get; init; }

    /// <summary>When its long-lived token expires; null for a secret or a short-lived token.</summary>
    public DateTimeOffset? TokenExpiresAt { get; init; }

    /// <summary>Merges per-tunnel entries into one per agent. The address and credential come from the newest tunnel.</summary>
    public static IReadOnlyList<PresentAgent> Merge(IEnumerable<PresentAgent> tunnels) =>
    [
        .. tunnels.GroupBy(static tunnel => tunnel.Id, StringComparer.Ordinal)
            .Select(Join)
            .OrderBy(static agent => agent.ConnectedAt)
            .ThenBy(static agent => agent.Id, StringComparer.Ordinal)
            .Take(CustomerPresence.MaxAgents),
    ];

    /// <summary>Compares by value, including the endpoints.</summary>
    public bool Equals(PresentAgent? other) =>
        other is not null
        && (Id, Name, Software, Address, ConnectedAt, Credential) == (other.Id, other.Name, other.Software, other.Address, other.ConnectedAt, other.Credential)
        && (IsSilent, IsUnresponsive, TokenExpiresAt) == (other.IsSilent, other.IsUnresponsive, other.TokenExpiresAt)
        && Endpoints.SequenceEqual(other.Endpoints);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Id, ConnectedAt);

    private static PresentAgent Join(IEnumerable<PresentAgent> tunnels) => tunnels.MaxBy(static tunnel => tunnel.ConnectedAt)! with
    {
        ConnectedAt = tunnels.Min(static tunnel => tunnel.ConnectedAt),
        IsSilent = tunnels.All(static tunnel => tunnel.IsSilent),
        IsUnresponsive = tunnels.All(static tunnel => tunnel.IsUnresponsive),
        Endpoints =
        [
            .. tunnels.SelectMany(static tunnel => tunnel.Endpoints)
                .OrderBy(static endpoint => endpoint.Id, StringComparer.Ordinal)
                .ThenByDescending(static endpoint => endpoint.Service?.At)
                .DistinctBy(static endpoint => endpoint.Id),
        ],
    };
}

/// <summary>An endpoint that an agent has registered.</summary>
/// <param name="Id">The endpoint's ID.</param>
/// <param name="Protocol"><c>http</c>, <c>h2c</c> or <c>tcp</c>.</param>
/// <param name="Service">The service's last failure or recovery; null if it never failed.</param>
public sealed record ServedEndpoint(string Id, string Protocol, ServiceChange? Service = null);

/// <summary>A failure or recovery of a service. If several servers report one, the latest wins.</summary>
/// <param name="At">When.</param>
/// <param name="Error">What failed, as a sentence; null if the service answers again.</param>
public sealed record ServiceChange(DateTimeOffset At, string? Error)
{
    /// <summary>True if the agent keeps trying the service. Otherwise only the next client shows whether the error is over.</summary>
    public bool IsRetried { get; init; }

    /// <summary>
    /// Merges the tunnels' reports of one service. Only each agent's latest report counts, and the service is up if any agent reaches it.
    /// Returns null if some agent has never failed to reach it, or there is no agent.
    /// </summary>
    public static ServiceChange? Merge(IEnumerable<(string Agent, ServiceChange? Change)> tunnels)
    {
        var latest = tunnels.GroupBy(static tunnel => tunnel.Agent, static tunnel => tunnel.Change).Select(static all => all.MaxBy(static c => c?.At)).ToList();
        return latest.Contains(null) ? null : latest.OrderBy(static change => change!.Error is not null).ThenByDescending(static c => c!.At).FirstOrDefault();
    }
}

/// <summary>An agent has gone, or has given up an endpoint.</summary>
/// <param name="At">When.</param>
/// <param name="Reason">Why, as a sentence.</param>
/// <param name="Agent">The agent's name.</param>
/// <param name="Software">Its software and version.</param>
/// <param name="Address">The IP address that it connected from.</param>
public sealed record Departure(DateTimeOffset At, string Reason, string Agent, string Software, string Address)
{
    /// <summary>True if the agent closed its tunnel gracefully.</summary>
    public bool IsOrderly { get; init; }

    /// <summary>The Kubernetes cluster of the agent's ServiceAccount; null for other agents.</summary>
    public string? Cluster { get; init; }

    /// <summary>When the agent was last heard, if its connection was lost or fell silent. Otherwise null.</summary>
    public DateTimeOffset? SilentSince { get; init; }

    /// <summary>True if a connected agent gave up the endpoint while its service was failing, as after a health check. Otherwise null.</summary>
    public bool? IsServiceFailing { get; init; }

    /// <summary>When the agent was last heard. <see cref="At"/> is later by the time that the server has waited for it.</summary>
    [JsonIgnore]
    public DateTimeOffset LastHeardAt => SilentSince ?? At;

    /// <summary>True if a workload cluster's tunnel expired after a <see cref="RefusedRenewal"/>. Otherwise null.</summary>
    public bool? IsRenewalRefused { get; init; }
}

/// <summary>A server refused an agent's tunnel or registration.</summary>
/// <param name="At">When the agent was first refused. Retries that get the same answer do not update this time.</param>
/// <param name="Reason">Why, as a sentence.</param>
/// <param name="Address">The IP address that the agent came from.</param>
public sealed record Refusal(DateTimeOffset At, string Reason, string Address)
{
    /// <summary>True if the customer's record has changed since, so that the agent may get another answer now.</summary>
    public bool IsOutdated { get; init; }
}
