using Pico.Server.Limits;

namespace Pico.Server.Relays.Legs;

/// <summary>
/// Bounds the resumes of one forwarder's tunnel that fail, since each makes this node ask others. Above the rate, tries are refused for a moment without
/// asking anybody. Agents are counted apart, in a few groups, so that one that is gone seldom delays the sessions of another. Any thread.
/// </summary>
internal sealed class FailedResumes(TimeProvider time)
{
    /// <summary>How many may fail in a second for one group of agents.</summary>
    public const int PerSecond = 200;

    private const int Groups = 16;
    private const int PausesPerSecond = 10;

    private readonly Rate _rate = Rate.PerSecond(PerSecond, time)!;
    private readonly long[] _paidUntil = new long[Groups];
    private readonly long[] _pausedUntil = new long[Groups];

    /// <summary>True if a try for <paramref name="agentId"/> is to be refused at once.</summary>
    public bool IsPaused(string agentId) => time.GetTimestamp() < Volatile.Read(ref _pausedUntil[GroupOf(agentId)]);

    /// <summary>Counts a try that has failed.</summary>
    public void Record(string agentId)
    {
        var (group, now) = (GroupOf(agentId), time.GetTimestamp());
        if (!_rate.TryTake(ref _paidUntil[group], now))
            Volatile.Write(ref _pausedUntil[group], now + (time.TimestampFrequency / PausesPerSecond));
    }

    private static int GroupOf(string agentId) => (int)((uint)agentId.GetHashCode(StringComparison.Ordinal) % Groups);
}
