using System.Globalization;

namespace Pico.Model;

/// <summary>The connections of one client with a valid token that were refused because their endpoints do not exist.</summary>
/// <param name="Client">The ServiceAccount, or the token's subject.</param>
/// <param name="EndpointIds">The IDs that it last asked for, the latest first; at most <see cref="MaxIds"/>.</param>
/// <param name="Count">How many connections were refused, also for other IDs than those.</param>
/// <param name="Since">When the first of them was.</param>
public sealed record UnknownEndpointRefusals(string Client, IReadOnlyList<string> EndpointIds, long Count, DateTimeOffset Since)
{
    /// <summary>How many IDs of a client are kept.</summary>
    public const int MaxIds = 3;

    /// <summary>Joins what several nodes report of each client.</summary>
    public static IEnumerable<UnknownEndpointRefusals> Merge(IEnumerable<UnknownEndpointRefusals> parts) =>
        parts.GroupBy(static part => part.Client).Select(static same => same.Aggregate(static (sum, part) => sum.With(part)));

    /// <summary>The sum with <paramref name="earlier"/> refusals of the same client.</summary>
    public UnknownEndpointRefusals With(UnknownEndpointRefusals earlier) =>
        new(Client, [.. EndpointIds.Union(earlier.EndpointIds).Take(MaxIds)], Count + earlier.Count, Since < earlier.Since ? Since : earlier.Since);

    /// <summary>The warning, in whole sentences.</summary>
    public string Explain()
    {
        var connections = Count == 1 ? "1 connection was" : string.Create(CultureInfo.InvariantCulture, $"{Count:N0} connections were");
        var ids = string.Join(", ", EndpointIds.Order(StringComparer.Ordinal));
        var asked = EndpointIds.Count < MaxIds ? ids : $"IDs such as {ids}";
        return $"{connections} refused: it asks for {asked}, which no record has and no agent serves. Check for a typo or a deleted customer.";
    }
}
