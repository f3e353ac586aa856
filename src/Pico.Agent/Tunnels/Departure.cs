using Microsoft.Extensions.Logging;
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
/// </summary>
internal sealed partial class Departure(TunnelSession[] sessions, TimeSpan gracePeriod, TimeProvider time, ILogger logger)
{
    /// <summary>By then a node has ended a leaving registration if it knows another agent. Long streams have this time in any case.</summary>
    private static readonly TimeSpan AloneAfter = TimeSpan.FromSeconds(3);

    /// <summary>How long the endpoints stay withdrawn in step 4. Requests wait for 5 s at the nodes, and the next start needs a part of that.</summary>
    private static readonly TimeSpan Gap = TimeSpan.FromSeconds(2);

    /// <summary>The same where requests overlap but take less than this. No quiet moment comes then, and the end of the grace period would cut some.</summary>
    private static readonly TimeSpan GapForSlowRequests = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(20);

    private readonly TunnelSession[] _serving = Array.FindAll(sessions, s => s.CanServeOn);
    private readonly long _began = time.GetTimestamp();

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
            await UntilAsync(() => !IsNeeded() || !HasEarlierStreams(countsLong: time.GetElapsedTime(registered) < AloneAfter), LeftToServe, over); // 2
            if (!IsNeeded())
                return false;

            var isAlone = time.GetElapsedTime(registered) >= AloneAfter;
            var gap = round > 0 && Gap + time.GetElapsedTime(registered) < GapForSlowRequests ? GapForSlowRequests : Gap;
            var withdrawing = WithEachAsync((registrar, token) => registrar.WithdrawAllAsync(token), over); // 3
            var isQuiet = await UntilAsync(() => withdrawing.IsCompleted && !HasEarlierStreams(countsLong: !isAlone), gap, over); // 4
            await withdrawing;
            if (!isQuiet)
                continue;
            if (!HasEarlierStreams(countsLong: true))
                return false;
            LogAlone();
            return true;
        }

        return false;
    }

    private bool IsNeeded() => Array.Exists(_serving, s => s.Registrar.IsStillNeeded());

    private bool HasEarlierStreams(bool countsLong) => Array.Exists(
        sessions, s => Array.Exists(s.Streams, kind => (countsLong || !kind.IsLong) && s.Registrar.Find(kind.RegistrationId) is null));

    private async Task<bool> UntilAsync(Func<bool> isDone, TimeSpan longest, CancellationToken over)
    {
        var began = time.GetTimestamp();
        while (!isDone())
        {
            if (over.IsCancellationRequested || time.GetElapsedTime(began) >= longest)
                return false;
            await Task.Delay(LookInterval, time, over).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return true;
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

    [LoggerMessage(3331, LogLevel.Information, "No other agent takes over, and only WebSockets, event streams or TCP streams remain. Closing them so that a restart is not delayed")]
    private partial void LogAlone();
}
