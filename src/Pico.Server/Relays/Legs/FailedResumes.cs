using Pico.Server.Limits;

namespace Pico.Server.Relays.Legs;

/// <summary>
/// Rate-limits the failed resumes of one forwarder's tunnel, since each queries other nodes. Above the rate, attempts are briefly refused outright.
/// Agents are hashed into separately limited groups, so a lost agent seldom delays another agent's sessions. Thread-safe.
/// </summary>
internal sealed class FailedResumes(TimeProvider time)
{
    /// <summary>The failed resumes allowed per second for one group of agents.</summary>
    public const int PerSecond = 200;

    private const int Groups = 16;
    private const int PausesPerSecond = 10;

    private readonly Rate _rate = Rate.PerSecond(PerSecond, time)!;
    private readonly long[] _paidUntil = new long[Groups];
    private readonly long[] _pausedUntil = new long[Groups];

    /// <summary>True if a resume for <paramref name="agentId"/> must be refused at once.</summary>
    public bool IsPaused(string agentId) => time.GetTimestamp() < Volatile.Read(ref _pausedUntil[GroupOf(agentId)]);

    /// <summary>Counts a failed resume.</summary>
    public void Record(string agentId)
    {
        var (group, now) = (GroupOf(agentId), time.GetTimestamp());
        if (!_rate.TryTake(ref _paidUntil[group], now))
            Volatile.Write(ref _pausedUntil[group], now + (time.TimestampFrequency / PausesPerSecond));
    }

    private static int GroupOf(string agentId) => (int)((uint)agentId.GetHashCode(StringComparison.Ordinal) % Groups);
}
