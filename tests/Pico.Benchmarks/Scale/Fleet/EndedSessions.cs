using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>Counts the sessions that end during one case, and says why they did.</summary>
internal sealed class EndedSessions
{
    private readonly StandingFleet _fleet;
    private readonly string _what;
    private readonly FleetSession[] _open;

    /// <summary>Begins the case <paramref name="what"/> with those of <paramref name="sessions"/> that have failed no check.</summary>
    public EndedSessions(StandingFleet fleet, string what, IEnumerable<FleetSession> sessions)
    {
        (_fleet, _what, _open) = (fleet, what, [.. sessions.Where(session => !session.HasEnded)]);
        fleet.Log.Begin(what);
    }

    /// <summary>Prints what the clients saw and what nodes and agents logged, grouped by cause. Gives the count, whose goal is zero.</summary>
    public ScaleFigure Report()
    {
        var (ended, say) = (Array.FindAll(_open, IsOver), _fleet.Context.Say);
        foreach (var clue in _fleet.Log.FindClues())
            say($"{_what}: {clue}");
        var causes = ended.GroupBy(_fleet.AgentOf).GroupBy(agent => string.Join("\n    ", _fleet.Log.FindClues(agent.Key)));
        foreach (var agents in causes)
        {
            var seen = agents.SelectMany(sessions => sessions).CountBy(session => session.Failure ?? "a reset").Select(kind => $"{kind.Value} × {kind.Key}");
            say($"{_what}: sessions of {string.Join(", ", agents.Select(agent => agent.Key))} ended with {string.Join(", ", seen)}"
                + $"\n    {(agents.Key.Length > 0 ? agents.Key : "No log has the end of one of their tunnels.")}");
        }

        if (ended.Length > 0)
            say($"all logs are in {_fleet.Log.FilePath}");
        return ScaleFigure.AtMost($"{_what}: dropped connections", ended.Length, 0, null, "N0", "") with
        {
            Value = $"{ended.Length:N0} of {_open.Length:N0}",
            IsPublished = true,
        };
    }

    private static bool IsOver(FleetSession session) => session.HasEnded || session.IsReset;
}
