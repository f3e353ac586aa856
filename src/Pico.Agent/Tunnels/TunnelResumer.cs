using Microsoft.Extensions.Logging;
using Pico.Agent.AuditLog;
using Pico.Agent.Dialing;
using Pico.Core;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Tunnels;

/// <summary>
/// Finds a new connection for one tunnel whose connection is lost or silent, by the rules of <see cref="ResumeTries"/>:
/// <code>
///   dial ─1▶ resume at the same node ───────────────▶ done
///    ▲   ├─2▶ resume through another node ──────────▶ done, and the tunnel is soon replaced
///    │   ├─3▶ the tunnel or the credential is gone ─▶ the tunnel ends
///    └───┴─4─ no answer, or a node cannot resume the tunnel (in the latter case, a replacement is opened meanwhile)
/// </code>
/// In cases 3 and 4 the node can open the replacement on the same connection (<see cref="Succession"/>).
/// The tunnel ends by itself after its node's resume time-out. A silent connection may recover, so it stays open until a new one takes over.
/// Several dials can run at once, but only one connection at a time carries a HELLO. Otherwise the two sides could choose different winners.
/// </summary>
/// <param name="tunnel">A tunnel that can be resumed.</param>
/// <param name="dialer">Makes connections.</param>
/// <param name="way">The route of the tunnel's first connection.</param>
/// <param name="succession">Creates the HELLOs, and receives a replacement tunnel.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Where breaks are logged.</param>
internal sealed partial class TunnelResumer(TunnelConnection tunnel, SharedDialer dialer, DialWay way, Succession succession, TimeProvider time, ILogger logger)
{
    private const string Job = "resuming a tunnel";

    /// <summary>Shorter connection losses are not reported as outages. This is also how long a stopping agent waits for a dial.</summary>
    private static readonly TimeSpan BriefBreak = TimeSpan.FromSeconds(5);

    /// <summary>A connection that falls silent this soon after a resume has probably stalled on the large packets of resent data (an MTU problem).</summary>
    private static readonly TimeSpan FruitlessWithin = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource<TunnelEnd> _displaced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _stopping = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ChangeSignal _lineChanged = new();
    private readonly RepeatedMessage _failure = new(time);
    private DialWay _home = way; // where the tunnel's own node last answered
    private int _requests;
    private volatile Moment? _resumed;
    private volatile Moment? _lost;
    private volatile bool _isRelayed;
    private volatile string _problem = "";

    /// <summary>Raised when the tunnel has lost its connection, and when it was resumed.</summary>
    public event Action? Changed;

    /// <summary>Raised for each failed attempt during an <see cref="Outage"/>.</summary>
    public event Action<TunnelError>? Failed;

    /// <summary>Holds the tunnel that a node has opened in place of this one.</summary>
    public Succession Succession => succession;

    /// <summary>Completes when another tunnel should take new streams. This tunnel keeps its open streams.</summary>
    public Task<TunnelEnd> Displaced => _displaced.Task;

    /// <summary>Why the tunnel has had no connection for more than a few seconds; null otherwise.</summary>
    public string? Outage => tunnel.IsResuming && _lost is { } lost && time.GetElapsedTime(lost.At) >= BriefBreak ? dialer.Problem ?? _problem : null;

    /// <summary>The failed dial behind <see cref="Outage"/>; null if it has another cause.</summary>
    public Exception? DialFailure => dialer.Failure;

    /// <summary>Called when the agent stops. The next attempt that fails or hangs then ends the tunnel.</summary>
    public void Stop() => _stopping.TrySetResult();

    /// <summary>Called when the node leaves a ping unanswered.</summary>
    public void OnSilent()
    {
        LogSilent(tunnel.Remote.Id);
        if (_resumed is { } resumed && time.GetElapsedTime(resumed.At) < FruitlessWithin && dialer.Segments.RecordStall(resumed.At))
            LogLargePackets(tunnel.Remote.Id, SegmentSize.IsSupported ? $"New connections will use segments of {SegmentSize.Small} bytes" : "Lower the MTU");
        Request();
    }

    /// <summary>Called when the node answers again. Abandons any pending dial.</summary>
    public void OnHeard() => _lineChanged.Raise();

    public void OnConnectionLost(string reason)
    {
        (_problem, _lost) = (reason, new Moment(time.GetTimestamp()));
        LogLost(tunnel.Remote.Id, reason);
        _lineChanged.Raise();
        Changed?.Invoke();
        Request();
    }

    public void OnResumed()
    {
        (_lost, _resumed) = (null, new Moment(time.GetTimestamp()));
        _failure.Clear();
        LogResumed(tunnel.Remote.Id, tunnel.RemoteAddress);
        Changed?.Invoke();
    }

    private void Request()
    {
        dialer.Restart();
        if (Interlocked.Increment(ref _requests) == 1)
            tunnel.Own(RunAsync(), Job);
    }

    private async Task RunAsync()
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        for (var served = Volatile.Read(ref _requests); served > 0; served = Interlocked.Add(ref _requests, -served))
        {
            using var over = new CancellationTokenSource();
            var resuming = ResumeAsync(over.Token);
            if (await Task.WhenAny(resuming, tunnel.Completion) == resuming)
                tunnel.Own(resuming, Job);
            await over.CancelAsync();
            await resuming.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ResumeAsync(CancellationToken over)
    {
        var began = time.GetTimestamp();
        var tries = new ResumeTries(Random.Shared.NextDouble);
        while (tunnel.IsSilent && !tunnel.Completion.IsCompleted)
        {
            if (await TryAsync(tries, began, over) is not (var failure, var isAtOwnServer))
            {
                // Avoids a busy loop if every new connection is cut immediately.
                await Task.Delay(DialRule.FirstPause, time, over);
                (began, tries) = (time.GetTimestamp(), new ResumeTries(Random.Shared.NextDouble));
                continue;
            }

            var error = (failure as TunnelException)?.Error ?? TunnelError.Internal;
            var (hearsNode, wasMember) = (succession.Hears(tunnel.Remote.Id), failure is TunnelException { WasMember: true });
            var verdict = tries.Evaluate(error, isAtOwnServer, time.GetElapsedTime(began), tunnel.HasSomethingToSave, hearsNode, wasMember);
            var isGone = verdict == ResumeVerdict.GiveUp && tunnel.IsResuming; // 3
            if (isGone || (_stopping.Task.IsCompleted && tunnel.IsSilent))
            {
                var reason = isGone ? "it cannot be resumed" : $"{EndWords.ShuttingDown}, and it cannot be resumed";
                // After TransportLost, sessions wait for another tunnel. A rejected credential must end them, so close with the rejection's own error code.
                var end = isGone && error.IsRejection() ? error : tunnel.IsResuming ? TunnelError.TransportLost : TunnelError.None;
                await tunnel.CloseAsync(end, $"{reason}: {failure.Message}");
                return;
            }

            if (verdict != ResumeVerdict.TryAgain) // 4
                _displaced.TrySetResult(new TunnelEnd(TunnelError.NodeUnreachable, failure.Message));
            if (verdict == ResumeVerdict.GiveUp)
                await WhileOnlySilentAsync(over);
            var isSpare = Displaced.IsCompleted && !tunnel.HasSomethingToSave;
            var setback = isAtOwnServer is null && dialer.IsFailing ? Setback.NoNode : tries.FindSetback(isSpare);
            var pause = dialer.Plan(setback, tries.Failures, tries.MeasureHurry(time.GetElapsedTime(began)), () => tunnel.HasSomethingToSave);
            Report(error, failure.Message.TrimEnd('.'), pause.Length);
            using var paused = CancellationTokenSource.CreateLinkedTokenSource(over);
            await Task.WhenAny(pause.WaitAsync(paused.Token), _stopping.Task);
            await paused.CancelAsync();
            over.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Waits until the silent connection recovers or is lost, or the agent stops. Used when dialling cannot help.</summary>
    private async Task WhileOnlySilentAsync(CancellationToken over)
    {
        for (var changed = _lineChanged.Next; tunnel is { IsSilent: true, IsResuming: false } && !_stopping.Task.IsCompleted; changed = _lineChanged.Next)
            await Task.WhenAny(changed, _stopping.Task).WaitAsync(over);
    }

    private void Report(TunnelError error, string reason, TimeSpan pause)
    {
        _problem = reason;
        var isOutage = Outage is not null;
        if (isOutage)
            Failed?.Invoke(error);
        if (isOutage && !Displaced.IsCompleted && _failure.ShouldSay(error.ToString()))
            LogOutage(reason, tunnel.Remote.Id, pause.TotalSeconds);
        else
            LogFailed(tunnel.Remote.Id, reason, pause.TotalSeconds);
    }

    /// <summary>Makes one resume attempt. Returns null if the tunnel works again, or else the failure details for <see cref="ResumeTries.Evaluate"/>.</summary>
    private async Task<(Exception Failure, bool? IsAtOwnServer)?> TryAsync(ResumeTries tries, long brokeAt, CancellationToken over)
    {
        bool? isAtOwnServer = null;
        try
        {
            var began = time.GetTimestamp();
            if (await DialAsync(tries.Skipped, over) is not { } dialed)
                return null;
            isAtOwnServer = dialed.Way.Server == _home.Server;
            tries.IsHomeRefused = dialed.IsHomeRefused ?? tries.IsHomeRefused;
            var answer = await SendHelloAsync(dialed.Transport, tries.HelloTimeout(time.GetElapsedTime(began)), over);
            if (answer.NotResumed is { } why)
            {
                await succession.OfferAsync(dialed, answer);
                return (TunnelException.Of(why), isAtOwnServer);
            }

            _isRelayed = answer.Resumption!.IsRelayed;
            if (_isRelayed)
                tunnel.Own(DisplaceAsync(tries.ReplaceAfter(time.GetElapsedTime(brokeAt))), Job); // 2
            else
                _home = dialed.Way; // 1
            return null;
        }
        catch (Exception failure) when (!over.IsCancellationRequested)
        {
            return (failure, isAtOwnServer);
        }
    }

    private async Task DisplaceAsync(TimeSpan delay)
    {
        await ((Task)tunnel.Completion).WaitAsync(delay, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_isRelayed && !tunnel.Completion.IsCompleted)
            _displaced.TrySetResult(new TunnelEnd(TunnelError.None, "it has been relayed through another server since it resumed"));
    }

    /// <summary>Dials and returns a new connection, or null if the old connection has recovered meanwhile.</summary>
    private async Task<DialedTransport?> DialAsync(int skipped, CancellationToken over)
    {
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(over);
        var mode = tunnel.HasSomethingToSave ? DialMode.Resume : dialer.Problem is null ? DialMode.ResumeIdle : DialMode.Patient;
        var dialing = dialer.RedialAsync(_home, skipped, mode, abandon.Token);
        // Take the signal before reading the state, so that no change is missed.
        for (var changed = _lineChanged.Next; !dialing.IsCompleted && tunnel.IsSilent; changed = _lineChanged.Next)
        {
            if (await Task.WhenAny(dialing, changed, _stopping.Task) != _stopping.Task)
                continue;
            await ((Task)dialing).WaitAsync(BriefBreak, time, over).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            break;
        }

        var isNeeded = tunnel.IsSilent;
        await abandon.CancelAsync();
        await ((Task)dialing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (isNeeded && !dialing.IsCanceled)
            return await dialing;
        if (dialing.IsCompletedSuccessfully)
            await (await dialing).Transport.DisposeAsync();
        return isNeeded && _stopping.Task.IsCompleted ? throw new TunnelException(TunnelError.TransportLost, "no server has responded") : null;
    }

    /// <summary>Sends the resume HELLO on the new connection, and returns the node's answer.</summary>
    private async Task<TunnelHello> SendHelloAsync(TunnelTransport transport, TimeSpan answerTimeout, CancellationToken over)
    {
        var hello = succession.CreateHello();
        if (hello.AcceptsNewTunnel && !tunnel.HasSomethingToSave)
            (hello, answerTimeout) = (hello with { CanWait = true }, answerTimeout + ResumeTries.LongestHold);
        using var timeout = new CancellationTokenSource(answerTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, over);
        try
        {
            return await tunnel.ResumeAsync(transport, hello, either.Token);
        }
        catch (OperationCanceledException e) when (!over.IsCancellationRequested)
        {
            throw new TunnelException(TunnelError.HandshakeTimeout, $"{transport.RemoteAddress} did not respond within {answerTimeout.TotalSeconds:0.#} s", e);
        }
    }

    private sealed record Moment(long At);

    [LoggerMessage(3240, LogLevel.Information, "The tunnel to server {Node} is not responding; trying a new connection in parallel")]
    private partial void LogSilent(string node);

    [LoggerMessage(3241, LogLevel.Information, "The tunnel to server {Node} lost its connection; its streams are paused until it reconnects: {Reason}")]
    private partial void LogLost(string node, string reason);

    [LoggerMessage(3242, LogLevel.Information, "The tunnel to server {Node} resumed at {Address}")]
    private partial void LogResumed(string node, string address);

    [LoggerMessage(3243, LogLevel.Debug, "The tunnel to server {Node} has not resumed yet; retrying in {Seconds:0.0} s: {Reason}")]
    private partial void LogFailed(string node, string reason, double seconds);

    [LoggerMessage(3244, LogLevel.Warning, "Cannot reconnect the tunnel to server {Node}, so its streams remain paused; retrying in {Seconds:0.0} s: {Reason}")]
    private partial void LogOutage(string reason, string node, double seconds);

    [LoggerMessage(3245, LogLevel.Warning,
        "Two new connections to server {Node} stopped responding right after the handshake. "
        + "The network may be dropping large packets (MTU); run pico-agent check to test this. {Remedy}.")]
    private partial void LogLargePackets(string node, string remedy);
}
