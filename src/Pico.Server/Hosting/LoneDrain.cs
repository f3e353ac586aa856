using Microsoft.Extensions.Logging;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Connections;
using Pico.Tunnel;

namespace Pico.Server.Hosting;

/// <summary>
/// What a node without others adds to its <see cref="Drain"/>. Nobody serves its clients between the closing of its ports and its next start, so it keeps
/// that time short: the ports stay open while requests finish, and long streams are not waited for.
/// </summary>
internal sealed partial class LoneDrain(ClientConnections connections, LingeringConnections sessions, TimeProvider time, ILogger<LoneDrain> logger)
{
    /// <summary>If all requests end within this time, the next ones are expected to do so too, and few can have begun meanwhile.</summary>
    private static readonly TimeSpan Quick = TimeSpan.FromMilliseconds(500);

    /// <summary>After this many rounds without a quiet moment, <see cref="DrainTimes.SlowRequestLimit"/> counts as quick.</summary>
    private const int QuickRounds = 2;

    /// <summary>A connection that was accepted last has this time to send its request.</summary>
    private static readonly TimeSpan CutInterval = TimeSpan.FromSeconds(1);

    /// <summary>Completes when no slow request is under way, or after <paramref name="longest"/>.</summary>
    public async Task ServeOnAsync(TimeSpan longest, CancellationToken deadline)
    {
        using var timeout = new CancellationTokenSource(longest > TimeSpan.Zero ? longest : TimeSpan.Zero, time);
        using var serving = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, deadline);
        using var graceTimeout = new CancellationTokenSource(DrainTimes.LongStreamGrace, time);
        using var grace = CancellationTokenSource.CreateLinkedTokenSource(graceTimeout.Token, serving.Token);
        for (var round = 0; !serving.IsCancellationRequested; round++)
        {
            var asked = time.GetTimestamp();
            var open = connections.AskToEnd();
            await WhenAllAsync(open, static work => work.IsClosed, grace.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await WhenAllAsync(open, static work => work.IsClosed || !work.EndsByItself, serving.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (time.GetElapsedTime(asked) < (round < QuickRounds ? Quick : DrainTimes.SlowRequestLimit))
                break;
        }

        deadline.ThrowIfCancellationRequested();
    }

    /// <summary>Cuts connections that have only long streams, until <paramref name="finishing"/> completes.</summary>
    public async Task CutLongAsync(Task finishing)
    {
        while (true)
        {
            await finishing.WaitAsync(CutInterval, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (finishing.IsCompleted)
                return;
            if (sessions.CutLong() is > 0 and var count)
                LogCut(count);
        }
    }

    // A connection that was done can get busy again while this waits for another.
    private static async Task WhenAllAsync(ConnectionWork[] open, Predicate<ConnectionWork> isDone, CancellationToken cancellationToken)
    {
        while (!Array.TrueForAll(open, isDone))
        {
            foreach (var work in open)
                await work.Changed.WaitUntilAsync(() => isDone(work), cancellationToken);
        }
    }

    [LoggerMessage(2012, LogLevel.Information,
        "No other server is taking over. Closing the connections ({Count}) with WebSockets, event streams or TCP streams to avoid delaying a restart.")]
    private partial void LogCut(int count);
}
