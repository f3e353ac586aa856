using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Tunnels;

/// <summary>
/// Keeps one of the agent's tunnels connected. (1) Connect, where <see cref="TunnelPlacement"/> says.
/// (2) Once the endpoints are registered, leave the replaced tunnel (make before break).
/// (3) Hold the tunnel until it closes, the node sends GO_AWAY, it cannot adopt a new token, or <see cref="TunnelSearch"/> finds a better place.
/// (4) If a node has opened a new tunnel in place of a resume, go on with that one.
/// (5) After any failure, wait by <see cref="DialRule"/>, and start again.
/// </summary>
internal sealed partial class TunnelSlot
{
    /// <summary>Step 4 has no pause. After so many tunnels in a row that did not last, the slot does without it until one lasts.</summary>
    private const int MaxBriefTunnels = 3;

    /// <summary>A tunnel that held for less counts as a failed try.</summary>
    private static readonly TimeSpan LastingAfter = TimeSpan.FromSeconds(10);

    /// <summary>How long the old tunnel serves on beside the new one's registrations: other nodes hear of those within a second, and know of the old ones only until then.</summary>
    private static readonly TimeSpan NoticeTime = TimeSpan.FromSeconds(1);

    private readonly TunnelSet _set;
    private readonly TunnelPlacement _placement;
    private readonly TunnelSearch _search;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly RepeatedMessage _failure;
    private readonly TaskCompletionSource _firstTry = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _briefTunnels;
    private int _setbacks; // in a row, of the kind NoTunnel
    private TunnelSession? _leaving;
    private Credential? _tried;

    public TunnelSlot(TunnelSet set, TunnelPlacement placement, TimeProvider time, ILogger logger)
    {
        _set = set;
        _placement = placement;
        _search = new TunnelSearch(set, placement, logger);
        _time = time;
        _logger = logger;
        _failure = new RepeatedMessage(time);
    }

    /// <summary>Completes when the first try to connect is over, whether there is a tunnel or not.</summary>
    public Task FirstTry => _firstTry.Task;

    /// <summary>Completes when <paramref name="stop"/> is asked for; the sessions are then the set's to finish.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await HoldAsync(stop);
            }
            catch (Exception failure) when (!stop.IsCancellationRequested)
            {
                var pause = Plan(failure);
                Report(failure, pause.Length);
                await (IsRejected(failure) ? WaitForCredentialAsync(pause, stop) : WaitAsync(pause, stop)); // (5)
            }
            catch (Exception) when (stop.IsCancellationRequested)
            {
                // Asked for; a tunnel that is lost at that moment is over too.
            }
        }
    }

    private DialPause Plan(Exception failure)
    {
        if (failure is TunnelLostException { WasLasting: true })
            return StartAnew();
        if (DialRule.FindRejection(failure, _tried) is { } rejection)
            return _set.Dialer.Plan(rejection, count: 1);
        var isUnreached = failure is not TunnelLostException && _set.Dialer.IsFailing;
        return isUnreached ? _set.Dialer.Plan(Setback.NoNode, count: 1) : _set.Dialer.Plan(Setback.NoTunnel, ++_setbacks);
    }

    /// <summary>The pause after the loss of a tunnel that has lasted. Earlier failures do not count.</summary>
    private DialPause StartAnew()
    {
        _set.Dialer.Restart();
        return _set.Dialer.Plan(Setback.NoTunnel, _setbacks = 1);
    }

    private async Task WaitAsync(DialPause planned, CancellationToken stop)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var pause = planned.WaitAsync(over.Token);
        // A node that drains refuses every try. It may be back right after its end, so those tries must not delay the next.
        var haste = _leaving is { IsMoving: true } ? _leaving.WhenHasteIsNeeded : _leaving?.Tunnel.Completion;
        if (await Task.WhenAny(pause, haste is { IsCompleted: false } ? haste : pause) == pause)
            return;

        // Its node has gone on so far. Now a tunnel is needed as soon as after any other loss.
        await over.CancelAsync();
        await StartAnew().WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>After a rejection: a long while, or until there is another credential than the rejected one; there may be one already.</summary>
    private async Task WaitForCredentialAsync(DialPause pause, CancellationToken stop)
    {
        _tried!.Reject();
        await _tried.Replaced.WaitAsync(pause.Length, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task HoldAsync(CancellationToken stop)
    {
        var session = await ConnectAsync(stop); // (1)
        _failure.Clear();
        while (true)
        {
            var succession = session.Resumer?.Succession;
            try
            {
                var since = session.Since;
                if (_briefTunnels >= MaxBriefTunnels)
                    succession?.IsWanted = () => _time.GetUtcNow() - since >= LastingAfter;
                session = await HoldUntilNextAsync(session, stop);
            }
            finally
            {
                if (succession is not null)
                    await succession.DeclineAsync();
            }
        }
    }

    /// <summary>Gives the tunnel that takes over from <paramref name="session"/>. Throws if there is none yet.</summary>
    private async Task<TunnelSession> HoldUntilNextAsync(TunnelSession session, CancellationToken stop)
    {
        if (_leaving is { } left)
        {
            await LeaveAsync(left, session, stop); // (2)
            _leaving = null;
        }

        if (await _search.FindAsync(session, stop) is { } better) // (3)
        {
            _placement.RecordTunnel(replaced: null);
            _leaving = session;
            return better;
        }

        var end = await session.NeedsReplacement;
        if (!session.Tunnel.Completion.IsCompleted)
        {
            _leaving = session;
            _set.Leave(session, end);
            LogLeaving(session.Tunnel.Remote.Id, end.Error, end.Message);
        }

        var lost = new TunnelLostException(end, _time.GetUtcNow() - session.Since >= LastingAfter);
        _briefTunnels = lost.WasLasting ? 0 : _briefTunnels + 1;
        if (lost.WasLasting)
            _search.Restart();
        else if (_leaving is null)
            _placement.RecordBriefTunnel(session.Way.Server);
        var successor = session.Resumer?.Succession.Take() ?? throw lost; // (4)
        _set.Leave(session, end);
        _set.RecordFailure(lost);
        if (lost.WasLasting)
            _setbacks = 0;
        await _set.StartAsync(successor, acceptsDuplicate: false);
        _placement.RecordTunnel(replaced: null);
        return successor;
    }

    private async Task<TunnelSession> ConnectAsync(CancellationToken stop)
    {
        var replaced = FindReplaced();
        DialedTransport? dialed = null;
        try
        {
            _tried = await _set.Dialer.ReadCredentialAsync(stop);
            dialed = await _set.Dialer.DialAsync(_tried, _set.TakeDialMode(), _placement.ChooseServers(replaced), stop);
            var connected = await _set.ConnectAsync(dialed.Value, _placement.Ask(_set.Introduce(), replaced), stop);
            _placement.RecordTunnel(replaced);
            return connected;
        }
        catch (TunnelException e) when (dialed is not null || IsRejected(e)) // any other dial has tried all servers
        {
            _placement.RecordRefusal(e.Error, dialed?.Way.Server, replaced);
            throw;
        }
        finally
        {
            _firstTry.TrySetResult();
        }
    }

    /// <summary>The tunnel that its node has asked to leave, while it serves on.</summary>
    private ReplacedTunnel? FindReplaced()
    {
        // One that found no other node keeps serving, but not with a token that is replaced: then the same node will do.
        var isMoving = _leaving is { IsMoving: true, Credential.NotRenewed.IsCompleted: false };
        var isDraining = _leaving is { IsNodeDraining: true, Tunnel.Completion.IsCompleted: false };
        return isMoving || isDraining ? new(_leaving!.Tunnel.Remote.Id, _leaving.Way.Server, isMoving) : null;
    }

    private async Task LeaveAsync(TunnelSession left, TunnelSession replacement, CancellationToken stop)
    {
        try
        {
            await Task.WhenAny(replacement.Registrar.FirstPass, replacement.NeedsReplacement).WaitAsync(stop);
            await left.Tunnel.Completion.WaitAsync(NoticeTime, _time, stop);
        }
        catch (TimeoutException)
        {
            // It has had its time.
        }

        _set.Finish(left, GoAwayText.Replaced);
    }

    private void Report(Exception failure, TimeSpan delay)
    {
        var kind = failure switch
        {
            TunnelException e => e.Error.ToString(),
            TunnelLostException => "lost",
            _ => failure.GetType().Name,
        };
        if (failure is not TunnelLostException)
            _set.Statistics.CountFailed(failure is TunnelException { Error: var error } ? error : TunnelError.Internal);
        var isRedirected = failure is TunnelException { Error: TunnelError.Duplicate or TunnelError.Rebalance or TunnelError.NodeUnreachable };
        if (!isRedirected)
            _set.RecordFailure(failure);
        if (isRedirected || IsExpectedInADrain(failure))
            LogNotThere(failure.Message);
        else if (failure is TunnelLostException && _leaving is not null)
            LogReplacing(delay.TotalSeconds);
        else if (!_failure.ShouldSay(kind))
            LogFailedAgain(failure.Message, delay.TotalSeconds);
        else if (IsRejected(failure) && _tried is { Token: "" })
            LogNoToken(failure.Message, delay.TotalSeconds);
        else if (IsRejected(failure))
            LogRejected(failure.Message, delay.TotalSeconds);
        else
            LogFailed(failure.Message, delay.TotalSeconds);
    }

    // In a rolling update, a load balancer sends some attempts to the draining server, whose tunnel still serves.
    private bool IsExpectedInADrain(Exception failure) =>
        failure is TunnelException { Error: TunnelError.Draining } && _leaving is { IsNodeDraining: true, Tunnel.Completion.IsCompleted: false };

    private static bool IsRejected(Exception failure) => failure is TunnelException { IsRejection: true };

    [LoggerMessage(3311, LogLevel.Warning, "Tunnel connection failed; retrying in {Seconds:0.0} s: {Reason}")]
    private partial void LogFailed(string reason, double seconds);

    [LoggerMessage(3312, LogLevel.Debug, "Tunnel connection failed again; retrying in {Seconds:0.0} s: {Reason}")]
    private partial void LogFailedAgain(string reason, double seconds);

    [LoggerMessage(3313, LogLevel.Error, "The credential was rejected; will reload the token and retry in {Seconds:0} s, or as soon as it changes: {Reason}")]
    private partial void LogRejected(string reason, double seconds);

    [LoggerMessage(3314, LogLevel.Debug, "Looking for another server: {Reason}")]
    private partial void LogNotThere(string reason);

    [LoggerMessage(3315, LogLevel.Information, "Replacing the tunnel to server {Node} (code {Error}): {Reason}")]
    private partial void LogLeaving(string node, TunnelError error, string reason);

    [LoggerMessage(3316, LogLevel.Debug, "Connecting to another server in {Seconds:0.0} s")]
    private partial void LogReplacing(double seconds);

    [LoggerMessage(3318, LogLevel.Error, "Tunnel connection failed; retrying in {Seconds:0} s: {Reason}")]
    private partial void LogNoToken(string reason, double seconds);
}
