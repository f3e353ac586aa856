using Pico.Server.Cluster.Asking;
using Pico.Server.Cluster.Relaying;

namespace Pico.Tests.Server.Auth;

/// <summary>
/// A clock whose date stands still until the test moves it, so that no token expires before the test is ready.
/// Timers run as always, but those as long as <see cref="RuleNotices.TimeToJudge"/> get the time of a whole question.
/// A node that misses that time has all its streams to an endpoint cut, also those that a test expects to stay.
/// </summary>
internal sealed class HeldDate : TimeProvider
{
    private long _ticks = System.GetUtcNow().UtcTicks;
    private long _heldTimestamp; // 0 while elapsed time runs

    public override DateTimeOffset GetUtcNow() => new(Volatile.Read(ref _ticks), TimeSpan.Zero);

    public override long GetTimestamp() => Volatile.Read(ref _heldTimestamp) is not 0 and var held ? held : base.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(callback, state, dueTime == RuleNotices.TimeToJudge ? PeerQuestion.Timeout : dueTime, period);

    public void Advance(TimeSpan time) => Interlocked.Add(ref _ticks, time.Ticks);

    /// <summary>No time elapses during <paramref name="work"/>, so it exceeds a rate however slow the machine is.</summary>
    public async Task InNoTimeAsync(Func<Task> work)
    {
        Volatile.Write(ref _heldTimestamp, base.GetTimestamp());
        try
        {
            await work();
        }
        finally
        {
            Volatile.Write(ref _heldTimestamp, 0);
        }
    }
}
