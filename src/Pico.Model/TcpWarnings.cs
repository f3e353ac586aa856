using System.Globalization;

namespace Pico.Model;

/// <summary>TCP connections to one endpoint that one node has refused, or knows to be cut, for one reason.</summary>
/// <param name="EndpointId">The endpoint.</param>
/// <param name="Cause">One of the constants of <see cref="TcpWarnings"/>. A later version may have others.</param>
/// <param name="Client">Who was refused; empty for cuts.</param>
/// <param name="Count">The number of connections.</param>
/// <param name="Since">When the first was refused or cut.</param>
public sealed record TcpTrouble(string EndpointId, string Cause, string Client, long Count, DateTimeOffset Since);

/// <summary>Builds warnings about refused and cut TCP connections. They do not affect an endpoint's state, since it may work for other clients.</summary>
public static class TcpWarnings
{
    /// <summary>The client is a ServiceAccount that the record does not list.</summary>
    public const string Unlisted = "unlisted";

    /// <summary>The client's token or address is not allowed to reach the endpoint.</summary>
    public const string NotAdmitted = "not_admitted";

    /// <summary>The client of an HTTP endpoint sent something other than HTTP, or waited for the service to speak first.</summary>
    public const string NotHttp = "not_http";

    /// <summary>Why open connections were cut, as named in the metrics.</summary>
    public const string AgentLost = "agent_lost", NodeLost = "node_lost", NodeStopped = "node_stopped";

    /// <summary>How long a node keeps reporting a <c>TcpTrouble</c> after its last occurrence.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromMinutes(10);

    /// <summary>How many <c>TcpTrouble</c> items a warning describes individually, the most frequent first.</summary>
    private const int MaxNamed = 3;

    /// <summary>At most one warning of each cause, from what all nodes report.</summary>
    public static IReadOnlyList<HealthFinding> Of(IEnumerable<TcpTrouble> troubles) =>
    [
        .. troubles.GroupBy(static trouble => (trouble.EndpointId, trouble.Cause, trouble.Client))
            .Select(static same => same.First() with { Count = same.Sum(static each => each.Count), Since = same.Min(static each => each.Since) })
            .GroupBy(static trouble => CauseOf(trouble))
            .OrderBy(static kind => FindingTable.PositionOf(kind.Key))
            .Select(static kind => new HealthFinding(kind.Key, Explain([.. kind])) { Since = kind.Min(static trouble => trouble.Since) }),
    ];

    private static HealthCause CauseOf(TcpTrouble trouble) => trouble.Cause switch
    {
        Unlisted or NotAdmitted => HealthCause.ClientNotAdmitted,
        NotHttp => HealthCause.NotHttp,
        _ => HealthCause.ConnectionsCut,
    };

    private static string Explain(List<TcpTrouble> troubles)
    {
        var ordered = troubles.OrderByDescending(static trouble => trouble.Count).ThenBy(static trouble => trouble.Since).ToList();
        var named = string.Join(' ', ordered.Take(MaxNamed).Select(Describe));
        var rest = ordered.Skip(MaxNamed).Sum(static trouble => trouble.Count);
        return rest == 0 ? named : string.Create(CultureInfo.InvariantCulture, $"{named} And {rest:N0} more.");
    }

    private static string Describe(TcpTrouble trouble)
    {
        var (noun, verb) = trouble.Count == 1 ? ("connection", "was") : ("connections", "were");
        var those = string.Create(CultureInfo.InvariantCulture, $"{trouble.Count:N0} {noun} to {trouble.EndpointId} {verb}");
        return trouble.Cause switch
        {
            Unlisted => $"ServiceAccount {trouble.Client} is not in 'clients' of the PicoEndpoint, PicoCustomer or PicoWorkloadCluster, "
                + $"so {those} refused.",
            NotAdmitted => $"Client {trouble.Client} does not have access, so {those} refused.",
            NotHttp => $"{those} opened without an HTTP request, but the endpoint uses HTTP. For a database, use a tcp:// address in the agent.",
            AgentLost => $"{those} dropped when an agent stopped or was lost.",
            NodeLost => $"{those} dropped when a server failed or became unreachable.",
            NodeStopped => $"{those} dropped when a server stopped.",
            _ => $"{those} dropped.",
        };
    }
}
