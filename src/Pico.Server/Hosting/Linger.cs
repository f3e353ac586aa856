using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Server.Node;

namespace Pico.Server.Hosting;

/// <summary>
/// Extends a <see cref="Drain"/> up to <see cref="ServerOptions.SessionGracePeriod"/>, for long-lived connections that cannot move to another node.
/// The node has left service, but keeps running while any is in use. It closes idle connections, since a pool would keep them for ever.
/// </summary>
/// <remarks>
/// Pico does not know the protocol inside a TCP connection. If the client sent the last bytes, it counts as waiting for an answer, however long that
/// takes. So even one connection holds a node for minutes. The horizontal autoscaler does not count a node that lingers.
/// </remarks>
internal sealed partial class Linger(LingeringConnections sessions, NodeLifecycle lifecycle, ServerOptions options, TimeProvider time, ILogger<Linger> logger)
{
    /// <summary>A connection that is silent for this long, and awaits no answer, counts as idle in a pool.</summary>
    public static readonly TimeSpan IdleLimit = TimeSpan.FromMinutes(3);

    /// <summary>How often connections are checked for idleness.</summary>
    public static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(2);

    /// <summary>
    /// A pool's connections reach <c>IdleLimit</c> together. Closing them is spread over this time, so the pool keeps working while it refills.
    /// </summary>
    private static readonly TimeSpan Spread = TimeSpan.FromSeconds(30);

    /// <summary>The time reserved at the end of the drain for closing busy TCP connections between requests. It is capped at a tenth of the total.</summary>
    private static readonly TimeSpan LastCall = TimeSpan.FromSeconds(10);

    /// <summary>False without <c>session-grace-period</c>, or if the node has failed and needs a restart.</summary>
    public bool IsWanted => options.SessionGracePeriod > TimeSpan.Zero && lifecycle.Failure is null;

    /// <summary>The longest time that the options give the whole drain.</summary>
    public TimeSpan DrainLimit => IsWanted && options.SessionGracePeriod > options.GracePeriod ? options.SessionGracePeriod : options.GracePeriod;

    /// <summary>
    /// Lingers until <paramref name="finishing"/> completes, or until the drain's time is nearly over.
    /// Returns false if all connections must end now, because the node can no longer learn that access is withdrawn.
    /// </summary>
    public async Task<bool> RunAsync(Task finishing)
    {
        var (began, deadline) = (time.GetTimestamp(), lifecycle.Deadline);
        LogLingering(sessions.Count, deadline.Until.UtcDateTime);
        using var over = new CancellationTokenSource();
        var failing = options.WhenWatchFails is { } watch ? Task.WhenAny(lifecycle.Removed, watch(over.Token)).Unwrap() : lifecycle.Removed;
        var ending = Task.WhenAny(finishing, failing);
        for (var now = TimeSpan.Zero; !ending.IsCompleted && UntilLastCall(now, deadline.Left) is { Ticks: > 0 } left; now = time.GetElapsedTime(began))
        {
            sessions.CloseIdle(now, IdleLimit, Spread);
            lifecycle.Lingering = new(sessions.Count, deadline.Until);
            Task waiting = ending.WaitAsync(left < LookInterval ? TimerWait.For(left) : LookInterval, time);
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        lifecycle.Lingering = new(sessions.Count, deadline.Until); // the deadline may have moved since the last poll
        await over.CancelAsync();
        if (!failing.IsCompletedSuccessfully)
            return true;
        LogWatchFailed(await failing);
        return false;
    }

    private static TimeSpan UntilLastCall(TimeSpan lingered, TimeSpan left)
    {
        var tenth = (lingered + left) / 10;
        return left - (tenth < LastCall ? tenth : LastCall);
    }

    [LoggerMessage(2013, LogLevel.Information,
        "The server has stopped accepting traffic. Waiting for its long-lived connections ({Sessions}) to close, until {Until:u} at the latest.")]
    private partial void LogLingering(int sessions, DateTime until);

    [LoggerMessage(2014, LogLevel.Warning, "Closing the remaining long-lived connections, because this server can no longer detect revoked access: {Reason}")]
    private partial void LogWatchFailed(string reason);
}
