using Pico.Model.Customers;

namespace Pico.Model;

/// <summary>Finds warnings about a customer's connected agents.</summary>
public static class AgentWarnings
{
    /// <summary>Returns at most one warning per cause.</summary>
    public static IReadOnlyList<HealthFinding> Of(Customer customer, CustomerPresence presence, DateTimeOffset now) =>
        ExpiringCredential.FindWarning(customer, presence, now) is { } expiry ? [expiry, .. Of(presence)] : Of(presence);

    /// <summary>Returns the warnings that follow from the agents alone. They contain no timestamps, so they change only when the agents do.</summary>
    public static IReadOnlyList<HealthFinding> Of(CustomerPresence presence) =>
        [.. new[] { FindClones(presence), FindToken(presence), FindOldest(presence) }.OfType<HealthFinding>()];

    // Clones are agents with the same credential and name at different addresses.
    // Skip agents without endpoints (being replaced) and silent agents (whose machine may have changed its address).
    private static HealthFinding? FindClones(CustomerPresence presence)
    {
        if (presence.Agents.Count < 2)
            return null;
        var clones = presence.Agents.Where(static agent => agent is { Endpoints.Count: > 0, IsSilent: false })
            .GroupBy(static agent => (agent.Credential, agent.Name), static agent => agent.Address)
            .Where(static addresses => addresses.Distinct().Count() > 1)
            .MinBy(static addresses => addresses.Key.Name, StringComparer.Ordinal);
        if (clones is null)
            return null;
        var places = string.Join(" and ", clones.Distinct().Order(StringComparer.Ordinal));
        return new(
            HealthCause.ClonedAgent,
            $"Agents named {clones.Key.Name} use the same secret from {places}, and share the customer's traffic. "
                + "Either a host was cloned, or the secret has leaked.");
    }

    private static HealthFinding? FindToken(CustomerPresence presence)
    {
        var id = presence.TokenAgents?.SelectMany(static agent => agent.Endpoints).Select(static endpoint => endpoint.Id).Min(StringComparer.Ordinal);
        return id is null ? null : new(HealthCause.ServedByToken, $"An agent serves {id} with a token instead of this customer's secret.");
    }

    private static HealthFinding? FindOldest(CustomerPresence presence) =>
        presence.Agents.Min(static agent => AgentVersions.Of(agent.Software)) is { } oldest && AgentVersions.Explain(oldest) is { } reason
            ? new(HealthCause.OldAgent, reason)
            : null;
}
