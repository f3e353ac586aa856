using Microsoft.Extensions.Logging;
using Pico.Agent.Sockets;
using Pico.Core;
using Pico.Tunnel;

namespace Pico.Agent.Tunnels;

/// <summary>
/// Keeps the endpoints of an agent that stops served for as long as it runs, since its next start may have to wait for its end:
/// <code>
///   1 register as leaving ─▶ 2 serve until the earlier requests are over ─▶ 3 withdraw ─▶ 4 no request is left: end, and cut the long streams
///            ▲                      └─ the nodes have other agents: all streams get the grace period    │
///            └──────────────────────── a request takes longer than clients wait at the nodes ───────────┘
/// </code>
/// The agent cannot tell a busy stream from an idle one. But nodes close the idle streams of a withdrawn registration, so those that stay are busy.
/// A long stream counts as a request while it delivers an upload.
/// </summary>
internal sealed partial class Departure(TunnelSession[] sessions, Uploads uploads, TimeSpan gracePeriod, TimeProvider time, ILogger logger)
{
    /// <summary>How long the endpoints stay withdrawn in step 4. Requests wait for 5 s at the nodes, and the next start needs a part of that.</summary>
    private static readonly TimeSpan Gap = TimeSpan.FromSeconds(2);

    /// <summary>No event reports the end of an upload whose connection stays open.</summary>
    private static readonly TimeSpan UploadPollInterval = TimeSpan.FromMilliseconds(250);

    private readonly TunnelSession[] _serving = Array.FindAll(sessions, s => s.CanServeOn);
    private readonly long _began = time.GetTimestamp();

    /// <summary>True if the long streams are left to the application in step 4 (<see cref="PodTermination"/>).</summary>
    public bool KeepsStreams { get; init; }

    // The last gap lies within the grace period.
    private TimeSpan LeftToServe => gracePeriod - (gracePeriod < 2 * Gap ? gracePeriod / 2 : Gap) - time.GetElapsedTime(_began);

    /// <summary>Serves on as long as that is needed. True if the streams that are left are to be cut now.</summary>
    /// <param name="over">The grace period is over.</param>
    public async Task<bool> RunAsync(CancellationToken over)
    {
        for (var round = 0; LeftToServe > TimeSpan.Zero; round++)
        {
            await WithEachAsync((registrar, token) => registrar.RegisterAsLeavingAsync(token), over); // 1
            var registered = time.GetTimestamp();
            // Within the grace for long streams, a node has ended a leaving registration if it knows another agent.
            var grace = LeftToServe < DrainTimes.LongStreamGrace ? LeftToServe : DrainTimes.LongStreamGrace;
            if (!await UntilAsync(() => !IsNeeded() || !HasEarlierStreams(countsLong: true), grace, over)) // 2
                await UntilAsync(() => !IsNeeded() || !HasEarlierWork(countsLong: false, registered), LeftToServe, over);
            if (!IsNeeded())
                return false;

            var isAlone = time.GetElapsedTime(registered) >= DrainTimes.LongStreamGrace;
            var gap = round > 0 && Gap + time.GetElapsedTime(registered) < DrainTimes.SlowRequestLimit ? DrainTimes.SlowRequestLimit : Gap;
            var withdrawing = WithEachAsync((registrar, token) => registrar.WithdrawAllAsync(token), over); // 3
            var isQuiet = await UntilAsync(() => !HasEarlierWork(countsLong: !isAlone, long.MaxValue), gap, over, after: withdrawing); // 4
            await withdrawing;
            if (!isQuiet)
                continue;
            if (!HasEarlierStreams(countsLong: true))
                return false;
            if (!KeepsStreams)
                LogAlone();
            return true;
        }

        return false;
    }

    private bool IsNeeded() => Array.Exists(_serving, s => s.Registrar.IsStillNeeded());

    private bool HasEarlierWork(bool countsLong, long beganBy) => HasEarlierStreams(countsLong) || uploads.CountRunning(beganBy) > 0;

    private bool HasEarlierStreams(bool countsLong) => Array.Exists(
        sessions, s => Array.Exists(s.Streams, kind => (countsLong || !kind.IsLong) && s.Registrar.Find(kind.RegistrationId) is null));

    /// <summary>True as soon as <paramref name="isDone"/> holds, but not before <paramref name="after"/> has ended. False when the time is over.</summary>
    private async Task<bool> UntilAsync(Func<bool> isDone, TimeSpan longest, CancellationToken over, Task? after = null)
    {
        var began = time.GetTimestamp();
        while (true)
        {
            // The changes are taken before the state is read, so that none is missed.
            var pending = after is { IsCompleted: false } ? after : null;
            var changes = sessions.SelectMany(s => s.Changes).ToArray();
            var hasUploads = uploads.CountRunning(long.MaxValue) > 0;
            if (pending is null && isDone())
                return true;
            var left = longest - time.GetElapsedTime(began);
            if (over.IsCancellationRequested || left <= TimeSpan.Zero)
                return false;
            var wait = TimerWait.For(hasUploads && left > UploadPollInterval ? UploadPollInterval : left);
            await (pending ?? Task.WhenAny(changes)).WaitAsync(wait, time, over).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task WithEachAsync(Func<Registrar, CancellationToken, Task> step, CancellationToken over) => Task.WhenAll(_serving.Select(async session =>
    {
        try
        {
            await session.StopRegisteringAsync();
            await step(session.Registrar, over);
        }
        catch (TunnelException e)
        {
            await session.Tunnel.CloseAsync(e.Error, e.Message);
        }
        catch (OperationCanceledException)
        {
            // The caller closes the tunnels.
        }
    }));

    [LoggerMessage(3331, LogLevel.Information,
        "No other agent is taking over, and only WebSockets, event streams or TCP streams remain. Closing them to avoid delaying a restart")]
    private partial void LogAlone();
}
