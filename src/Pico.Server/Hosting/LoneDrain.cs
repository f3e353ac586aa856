using Microsoft.Extensions.Logging;
using Pico.Server.Proxy;

namespace Pico.Server.Hosting;

/// <summary>
/// What a node without others adds to its <see cref="Drain"/>. Nobody serves its clients between the closing of its ports and its next start, so it keeps
/// that time short: the ports stay open while requests finish, and long streams are not waited for.
/// </summary>
internal sealed partial class LoneDrain(ClientConnections connections, TimeProvider time, ILogger<LoneDrain> logger)
{
    /// <summary>The time that long streams get.</summary>
    public static readonly TimeSpan Moment = TimeSpan.FromSeconds(3);

    /// <summary>If all requests end within this time, the next ones are expected to do so too, and few can have begun meanwhile.</summary>
    private static readonly TimeSpan Quick = TimeSpan.FromMilliseconds(500);

    /// <summary>The same after some rounds. Where slow requests overlap no quiet moment comes, and the end of the grace period would cut some.</summary>
    private static readonly TimeSpan Bearable = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>A connection that was accepted last has this time to send its request.</summary>
    private static readonly TimeSpan CutInterval = TimeSpan.FromSeconds(1);

    /// <summary>Completes when no slow request is under way, or after <paramref name="longest"/>.</summary>
    public async Task ServeOnAsync(TimeSpan longest, CancellationToken patience)
    {
        var began = time.GetTimestamp();
        for (var round = 0; ; round++)
        {
            var asked = time.GetTimestamp();
            var open = connections.AskToEnd();
            while (open.Any(c => connections.WorkOf(c) is { } work && (work.EndsByItself || time.GetElapsedTime(began) < Moment)))
            {
                if (time.GetElapsedTime(began) >= longest)
                    return;
                await Task.Delay(LookInterval, time, patience);
            }

            if (time.GetElapsedTime(asked) < (round < 2 ? Quick : Bearable))
                return;
        }
    }

    /// <summary>Cuts connections that have only long streams, until <paramref name="finishing"/> completes.</summary>
    public async Task CutLongAsync(Task finishing)
    {
        while (true)
        {
            await finishing.WaitAsync(CutInterval, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (finishing.IsCompleted)
                return;
            if (connections.CutLong() is > 0 and var count)
                LogCut(count);
        }
    }

    [LoggerMessage(2012, LogLevel.Information, "No other node takes over. Closing {Count} connections with WebSockets, event streams or TCP streams so that a restart is not delayed.")]
    private partial void LogCut(int count);
}
