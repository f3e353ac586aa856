using System.Diagnostics.CodeAnalysis;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Sessions;

/// <summary>
/// Manages the legs of one end of a <see cref="Session"/>: the current leg, its loss and replacement, and the session's final failure. Thread-safe.
/// The forwarder calls <see cref="Ask"/>, then <see cref="Resume"/> if accepted, and then <see cref="EndAsking"/>. The agent calls <see cref="Answer"/>.
/// The agent's ACCEPT commits the switch. Until then both ends keep the old leg. Afterwards both replay logs hold all bytes that the new leg needs.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The timer ends with the wait that it is for.")]
public sealed class SessionLegs
{
    private readonly Lock _lock; // the session's; it guards everything below
    private readonly SessionState _state;
    private readonly SessionSender _sender;
    private readonly TimeProvider _time;
    private TunnelStream _leg;
    private TunnelStream? _inUse; // the leg whose buffer the reader is using
    private long _position; // of the next byte on the leg
    private TaskCompletionSource? _changed;
    private TaskCompletionSource? _acknowledged; // continues FinishAsync inline on the last PROGRESS, which saves a thread switch per connection
    private ITimer? _deadline; // set while the session waits for a leg
    private Task _replay = Task.CompletedTask;
    private (Action<object?> Callback, object? State)? _onBroken;
    private bool _isFirst = true;
    private bool _isConfirmed;
    private bool _isAskedToMove;
    private bool _isClosed;
    private volatile bool _isOfferedMove;
    private volatile StreamError _error;

    internal SessionLegs(TunnelStream leg, Lock sessionLock, SessionState state, SessionSender sender, TimeProvider time) =>
        (_leg, _lock, _state, _sender, _time) = (leg, sessionLock, state, sender, time);

    /// <summary>Why the session has broken for good; <see cref="StreamError.None"/> while it has not.</summary>
    public StreamError Error => _error;

    /// <summary>Why the far side has broken the session, or the last leg; null if it has not.</summary>
    public string? PeerReason { get; private set; }

    /// <summary>The last leg. It may be lost.</summary>
    public TunnelStream Current => Volatile.Read(ref _leg);

    /// <summary>True while the session waits for a leg. After resetting a session, a forwarder also waits until the agent confirms the reset.</summary>
    public bool IsWaiting => Volatile.Read(ref _deadline) is not null;

    /// <summary>True if no leg will follow any more.</summary>
    public bool IsOver => !IsWaiting && (_error != StreamError.None || Volatile.Read(ref _isClosed));

    /// <summary>True if the forwarder should open a leg: it has none, <c>OfferMove</c> asks for one, or its leg passes a draining or silent node.</summary>
    public bool NeedsLeg => IsWaiting || (!IsOver && (_isOfferedMove || Volatile.Read(ref _isAskedToMove) || Current.Tunnel.IsSilent));

    /// <summary>Completes when the session loses, gets or is asked to replace a leg, can write again, or ends. Get it before reading the state.</summary>
    public Task Changed
    {
        get
        {
            lock (_lock)
                return (_changed ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>Called when the leg is lost, or its node asks for a new leg. It must return at once. Read <see cref="NeedsLeg"/> after setting it.</summary>
    public Action? Troubled { get; set; }

    internal int PeerRoom { get; init; }

    internal bool IsAgent { get; init; }

    /// <summary>Has the forwarder try once to move the session to its newest tunnel. If that fails, the session keeps its leg.</summary>
    /// <param name="isUrgent">If false, a session idle since the last offer is not moved, because each move restarts its idle time-out.</param>
    public void OfferMove(bool isUrgent)
    {
        lock (_lock)
            _isOfferedMove |= _state.TakeUse() || isUrgent;
        Troubled?.Invoke();
    }

    /// <summary>Begins a forwarder's resume attempt, and returns the ticket for its OPEN.</summary>
    /// <param name="session">Names the session.</param>
    public SessionTicket Ask(SessionTicket session)
    {
        lock (_lock)
        {
            _sender.RecordAsking(isAsking: true);
            return _state.Ask(session, _sender.KeptFrom, isMove: !IsWaiting) with { IsReset = _error != StreamError.None };
        }
    }

    /// <summary>Ends the forwarder's resume attempt. A failed attempt leaves the session unchanged.</summary>
    public void EndAsking()
    {
        lock (_lock)
        {
            _sender.RecordAsking(isAsking: false);
            _isOfferedMove = false;
            RaiseChanged();
        }
    }

    /// <summary>Switches the forwarder to <paramref name="leg"/>, which the agent has accepted, and takes ownership of it.</summary>
    public void Resume(TunnelStream leg)
    {
        ArgumentNullException.ThrowIfNull(leg);
        var answer = leg.Leg!.Ticket;
        TunnelStream? former = null;
        lock (_lock)
        {
            if (_error == StreamError.None && !_isClosed && _state.TryTakeAnswer(answer, _sender.KeptFrom))
                former = Switch(leg, answer.From);
        }

        if (former is not null)
        {
            Begin(leg, former);
            return;
        }

        leg.Abort(StreamError.ServiceReset);
        leg.Close();
        if (_error == StreamError.None) // otherwise the next resume attempt checks that the agent got this reset
            GiveUp("its stream position does not match the agent's");
    }

    /// <summary>Answers a verified resume attempt at the agent. Returns true if the session now uses and owns <paramref name="leg"/>.</summary>
    /// <param name="leg">The stream, not answered yet.</param>
    /// <param name="asked">The ticket of its OPEN.</param>
    /// <param name="session">Names the session, with the agent's proof.</param>
    public bool Answer(TunnelStream leg, SessionTicket asked, SessionTicket session)
    {
        ArgumentNullException.ThrowIfNull(leg);
        ArgumentNullException.ThrowIfNull(asked);
        if (asked.IsReset)
            Abort(StreamError.ServiceReset);
        TunnelStream? former = null;
        StreamError refusal;
        lock (_lock)
        {
            refusal = _error != StreamError.None || _isClosed ? StreamError.UnknownSession : _state.ValidateResume(asked, _sender.KeptFrom);
            if (refusal == StreamError.None)
            {
                leg.Accept(_state.Answer(session));
                former = Switch(leg, _state.Taken);
            }
        }

        if (former is not null)
        {
            Begin(leg, former);
            return true;
        }

        var isLost = refusal == StreamError.UnknownSession && _error == StreamError.None;
        leg.Refuse(refusal, isLost ? "the data in flight exceeded the resume buffer" : "");
        if (isLost)
            GiveUp("the data in flight exceeded the resume buffer");
        return false;
    }

    /// <summary>Ends the session permanently, and appends <paramref name="why"/> to the reason for the leg's loss.</summary>
    public void GiveUp(string why) =>
        Break(StreamError.TunnelLost, $"{(PeerReason is { } lost ? $"{lost}, and it" : "it")} cannot continue: {why}", endsWait: true);

    /// <inheritdoc cref="TunnelStream.Abort"/>
    internal void Abort(StreamError error) => Break(error, reason: null, endsWait: IsAgent); // only the forwarder can open a leg to report the reset

    /// <inheritdoc cref="TunnelStream.OnBroken"/>
    internal void OnBroken(Action<object?> callback, object? state)
    {
        lock (_lock)
        {
            _onBroken = (callback, state);
            ReportBroken();
        }
    }

    /// <summary>Subscribes to the progress and failure of <paramref name="leg"/>. The caller does not hold the lock.</summary>
    internal void Follow(TunnelStream leg)
    {
        leg.Leg!.LimitWindow(PeerRoom, isAgentsTunnel: IsAgent);
        leg.Leg.OnProgress(progress => OnProgress(leg, progress));
        leg.OnBroken(state => OnLegBroken((TunnelStream)state!), leg);
    }

    /// <summary>Decides once whether losing <paramref name="leg"/> ends the session or starts a wait. The caller does not hold the lock.</summary>
    internal void OnLegBroken(TunnelStream leg)
    {
        var (error, tunnel) = (leg.Error, leg.Tunnel);
        lock (_lock)
        {
            if (leg != _leg || IsWaiting || IsOver || _state.IsComplete)
                return;
            var hasOnlyCode = leg.PeerWords is null && leg.PeerReason is not null && error != StreamError.TunnelLost;
            PeerReason = hasOnlyCode ? SessionRules.Of(error).Reason : leg.PeerReason;
            var isConfirmed = _isConfirmed || leg.HasReceived || !IsAgent;
            if (SessionWait.After(error, tunnel.End?.Error, tunnel.Silence, isConfirmed, _isFirst, IsAgent) is { } wait)
            {
                _sender.RecordLoss();
                BeginWait(wait);
            }
            else
            {
                _error = error;
                ReportBroken();
            }

            RaiseChanged();
        }

        if (IsWaiting)
            Troubled?.Invoke();
    }

    /// <summary>With the lock held.</summary>
    internal void ThrowIfBroken()
    {
        if (_error != StreamError.None)
            throw new StreamException(_error, PeerReason ?? "the session was aborted on this side");
    }

    /// <summary>Sends PROGRESS. Losing a report with its leg is harmless, since each new leg starts with one. The caller holds the lock.</summary>
    internal void Report() => _leg.Leg!.Send(_state.NextReport());

    /// <summary>
    /// Skips bytes already consumed from an earlier leg, at most <paramref name="count"/>, and returns how many. The caller holds the lock.
    /// </summary>
    internal long SkipRepeated(long count)
    {
        var repeated = Math.Min(_state.Taken - _position, count);
        _position += repeated;
        return repeated;
    }

    /// <summary>Keeps the buffers of <paramref name="leg"/> alive for the reader until <see cref="EndRead"/>. The caller holds the lock.</summary>
    internal void BeginRead(TunnelStream leg) => _inUse = leg;

    /// <summary>
    /// With the lock held: the reader has taken <paramref name="count"/> bytes. False if the leg is replaced, and the reader has to close it.
    /// </summary>
    internal bool EndRead(TunnelStream leg, long count)
    {
        _inUse = null;
        _position += leg == _leg ? count : 0;
        return leg == _leg;
    }

    /// <summary>With the lock held.</summary>
    internal void RaiseChanged()
    {
        _changed?.SetResult();
        _changed = null;
    }

    /// <summary>Waits until the peer has acknowledged everything, and closes the leg gracefully. Both sides must have half-closed.</summary>
    internal async Task FinishAsync()
    {
        while (FindWait() is { } wait)
            await wait;
        TunnelStream leg;
        lock (_lock)
        {
            if (_isClosed)
                return;
            (leg, _isClosed) = (_leg, _state.IsComplete);
            if (!_isClosed)
                return;
            EndWait();
        }

        // The peer may still be replaying duplicates, and needs credit to finish. So keep reading and discarding.
        var draining = leg.DiscardAsync();
        await _replay.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        leg.CompleteOutput();
        await draining.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        Task? FindWait()
        {
            lock (_lock)
                return _state.IsComplete || _error != StreamError.None ? null : Task.WhenAny(Changed, (_acknowledged ??= new()).Task);
        }
    }

    /// <summary>Frees the replay log and the leg. An unfinished session is reset.</summary>
    internal void Close()
    {
        Abort(StreamError.Cancelled);
        lock (_lock)
        {
            _isClosed = true;
            _sender.Release();
            RaiseChanged();
        }

        Current.Close();
    }

    /// <summary>Makes <paramref name="leg"/> current, and returns the former leg. The caller holds the lock.</summary>
    private TunnelStream Switch(TunnelStream leg, long position)
    {
        var former = _leg;
        (_leg, _position, _isFirst, _isConfirmed, _isAskedToMove, PeerReason) = (leg, position, false, false, false, null);
        EndWait();
        Report();
        if (_sender.RecordLeg())
            _replay = new SessionReplay(leg, this, _sender, _lock).Start();
        return former;
    }

    private void Begin(TunnelStream leg, TunnelStream former)
    {
        Follow(leg);
        former.Abort(StreamError.Moved);
        if (Volatile.Read(ref _inUse) != former)
            former.Close();
    }

    private void OnProgress(TunnelStream leg, SessionProgress progress)
    {
        bool isTrue, hasEnded, isAsked;
        TaskCompletionSource? finishing;
        lock (_lock)
        {
            if (leg != _leg)
                return;
            var wasOpen = _state.LeftToTake is null;
            isTrue = _state.TryApply(progress);
            hasEnded = wasOpen && _state.LeftToTake == 0;
            isAsked = progress.AsksToMove && !_isAskedToMove;
            (_isConfirmed, _isAskedToMove) = (true, _isAskedToMove || isAsked);
            var hasRoom = _sender.Trim();
            if (_state.IsAwaited)
                Report();
            finishing = _state.IsComplete ? _acknowledged : null;
            if (isAsked || hasEnded || hasRoom || (_state.IsComplete && finishing is null))
                RaiseChanged();
        }

        if (!isTrue)
            Abort(StreamError.ProtocolError);
        if (hasEnded)
            leg.Input.CancelPendingRead(); // no byte follows that would wake the reader
        if (isAsked)
            Troubled?.Invoke();
        finishing?.TrySetResult();
    }

    private void Expire(TunnelStream lost, TimeSpan wait)
    {
        // Holding the lock keeps a new leg from arriving in between. That is safe, because resetting the lost leg does nothing.
        lock (_lock)
        {
            if (lost == _leg && IsWaiting)
                GiveUp($"no route to its other end was found within {wait.TotalSeconds:0} s");
        }
    }

    private void Break(StreamError error, string? reason, bool endsWait)
    {
        TunnelStream leg;
        lock (_lock)
        {
            if (endsWait)
                EndWait();
            if (_error != StreamError.None || _isClosed)
                return;
            (_error, PeerReason, leg) = (error, reason, _leg);
            // A RESET is never acknowledged, and can be lost if a node fails. So the forwarder confirms it with the agent afterwards.
            if (!endsWait && !IsWaiting && error != StreamError.TunnelLost && !_state.IsComplete)
                BeginWait(SessionWait.ForPath);
            ReportBroken();
            RaiseChanged();
        }

        leg.Abort(SessionRules.Of(error).IsFinal ? error : StreamError.ServiceReset);
        if (IsWaiting)
            Troubled?.Invoke();
    }

    /// <summary>With the lock held.</summary>
    private void BeginWait(TimeSpan wait) =>
        _deadline = _time.CreateTimer(lost => Expire((TunnelStream)lost!, wait), _leg, wait, Timeout.InfiniteTimeSpan);

    /// <summary>With the lock held.</summary>
    private void EndWait()
    {
        _deadline?.Dispose();
        _deadline = null;
        RaiseChanged();
    }

    /// <summary>With the lock held.</summary>
    private void ReportBroken()
    {
        if (_error == StreamError.None || _onBroken is not var (callback, state))
            return;
        _onBroken = null;
        ThreadPool.UnsafeQueueUserWorkItem(callback, state, preferLocal: false);
    }
}
