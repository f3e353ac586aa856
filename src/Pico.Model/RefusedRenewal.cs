using Pico.Core;

namespace Pico.Model;

/// <summary>A server has refused the next token of a workload cluster's agent. The agent's tunnel still works, until its present token expires.</summary>
/// <param name="At">When the token was refused.</param>
/// <param name="Agent">The agent's name.</param>
/// <param name="Reason">The server's reason. It can quote a key's ID, which the agent has chosen.</param>
/// <param name="Remedy">What to do, in whole sentences. It quotes nothing from the token.</param>
/// <param name="Deadline">When the tunnel closes; null if its present token never expires.</param>
public sealed record RefusedRenewal(DateTimeOffset At, string Agent, string Reason, string Remedy, DateTimeOffset? Deadline)
{
    /// <summary>True if the token is not valid yet, but will be before the deadline.</summary>
    public bool IsTemporary { get; init; }

    /// <summary>Returns the refusal whose tunnel closes first; null if there is none.</summary>
    public static RefusedRenewal? MostUrgent(IEnumerable<RefusedRenewal?> refusals) => refusals.OfType<RefusedRenewal>()
        .OrderBy(static refusal => refusal.IsTemporary)
        .ThenBy(static refusal => refusal.Deadline ?? DateTimeOffset.MaxValue)
        .ThenBy(static refusal => refusal.At)
        .FirstOrDefault();

    /// <summary>True if a tunnel that ends at <paramref name="end"/> has done so for lack of a new token.</summary>
    public bool ExplainsEnd(DateTimeOffset end) => Deadline - end <= Outage.Slack;

    /// <summary>The warning while the tunnel works.</summary>
    public string Explain()
    {
        var consequence = Deadline is { } deadline && !IsTemporary ? $" Its tunnel closes at {Timestamp.Format(deadline)}." : "";
        return $"The renewed token of agent {Agent} was refused: {Reason}.{consequence} {Remedy}";
    }

    /// <summary>The reason of the outage that follows.</summary>
    public string ExplainOutage() => $"The tunnel of agent {Agent} closed, because its renewed token was refused: {Reason}. {Remedy}";
}
