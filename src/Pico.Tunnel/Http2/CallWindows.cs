using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Tunnel.Http2;

/// <summary>
/// The flow control of the responses on one HTTP/2 connection, which draws from a tunnel's budget. Any thread.
/// <code>
///   a call's window = its own ReceiveWindow, from 16 KiB  +  the WindowBonus of all calls
///   the loan        = unread bytes beyond the calls' own windows  +  what the bonus can still bring
/// </code>
/// The connection's window bounds what the bonus can bring, however many calls there are.
/// </summary>
/// <param name="budget">What the windows and the loan come from.</param>
/// <param name="output">Gets the frames that grant credit. The caller of an internal method flushes it.</param>
/// <param name="time">The clock.</param>
internal sealed class CallWindows(ReceiveBudget budget, FrameOutput output, TimeProvider time)
{
    /// <summary>The bounds of a call's own window.</summary>
    public static readonly TunnelOptions Options = new()
    {
        InitialWindow = TunnelOptions.Default.MinWindow,
        MaxWindow = BudgetedConnections.ClientWindow - (2 * WindowBonus.Large),
    };

    private const int DefaultWindow = 65_535; // RFC 9113 6.9.2
    private const int LeastConnectionWindow = 4 * WindowBonus.Large;

    /// <summary>How many bytes a service may send without credit before its connection fails.</summary>
    private const int Tolerance = 256 * 1024;

    /// <summary>A longer response counts as this long, so that the sum of all cannot overflow.</summary>
    private const long MaxLength = 1L << 40;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new(); // guards all below, and the calls
    private readonly Dictionary<int, CallWindow> _calls = [];
    private readonly ResponseBacklog _backlog = new(time);
    private int _lastId;
    private int _open; // calls that have not ended
    private int _bonus;
    private int _unacknowledged; // of its own SETTINGS
    private long? _acknowledgedAt; // the last acknowledgement since its last SETTINGS
    private long _credit = DefaultWindow; // what the service may still send on the connection
    private long _grown; // the calls' own windows beyond their least
    private long _overdraft;
    private long _loan;
    private long _allowance = Tolerance; // what may still arrive beyond the present windows
    private long _greetedAt;
    private long _roundTrip;
    private long _raiseAt = long.MinValue; // a timestamp
    private bool _wasUsed;
    private bool _isClosed;
    private ITimer? _timer; // exists while there is a loan

    /// <inheritdoc cref="ResponseBacklog.Exists"/>
    public bool HasBacklog
    {
        get
        {
            lock (_lock)
                return _backlog.Exists;
        }
    }

    /// <summary>True while a call waits for its response, or for the rest of it.</summary>
    public bool HasOpenCalls => Volatile.Read(ref _open) > 0;

    private long ConnectionWindow => LeastConnectionWindow + _grown;

    /// <summary>The client has sent its SETTINGS. This replaces their window.</summary>
    public void OnGreeting()
    {
        lock (_lock)
        {
            _greetedAt = time.GetTimestamp();
            Announce(budget.Spare > 0 ? WindowBonus.Large : 0);
            Refill();
        }
    }

    /// <summary>The client is about to send HEADERS.</summary>
    public void OnHeaders(int id)
    {
        lock (_lock)
        {
            if (id <= _lastId || _isClosed)
                return;
            _calls[id] = new(this, id);
            _lastId = id;
            _open++;
            _wasUsed = true;
            TryRaise();
            Settle();
        }
    }

    /// <summary>The client is about to send RST_STREAM, and has discarded the response.</summary>
    public void OnCancel(int id)
    {
        lock (_lock)
        {
            if (_calls.TryGetValue(id, out var call))
                Remove(call);
        }
    }

    /// <summary>The service has acknowledged SETTINGS. False if they were the client's, which must then get the frame.</summary>
    public bool TryTakeAck()
    {
        lock (_lock)
        {
            _acknowledgedAt = time.GetTimestamp();
            if (_roundTrip == 0)
            {
                _roundTrip = Math.Max(1, time.GetTimestamp() - _greetedAt);
                return false;
            }

            _unacknowledged = Math.Max(0, _unacknowledged - 1);
            Settle();
            return true;
        }
    }

    /// <summary>A <paramref name="frame"/> of a call begins to arrive. Throws if the service ignores flow control.</summary>
    /// <param name="frame">Its header.</param>
    /// <param name="padding">How many bytes of DATA are not for the reader.</param>
    public void OnReceived(Http2Frame frame, int padding)
    {
        var bytes = frame.Type == Http2FrameType.Data ? frame.Length : 0;
        lock (_lock)
        {
            _credit -= bytes;
            if (_calls.TryGetValue(frame.StreamId, out var call) && !call.IsEnded)
            {
                call.Unread += bytes;
                _backlog.Expect(call, call.Announced - bytes);
                _allowance -= Math.Clamp(call.Unread + call.Owed - call.Window.Size - _bonus, 0, bytes);
                if (_allowance < 0)
                    throw new ProtocolViolationException("The service sent more data than its HTTP/2 window allows.");
                if (frame.EndsStream || frame.Type == Http2FrameType.Reset)
                    End(call);
                Record(call, read: padding);
            }

            // This comes last, so that the service learns of a smaller bonus before it gets more credit.
            if (_credit <= ConnectionWindow / 4 * 3)
                Refill();
        }
    }

    /// <summary>
    /// Gives a call to the reader of its response, whose head states that <paramref name="length"/>.
    /// Null if it needs no credit and holds none of the budget.
    /// </summary>
    public CallWindow? Claim(int id, long length)
    {
        lock (_lock)
        {
            var call = _calls.GetValueOrDefault(id);
            call?.IsClaimed = true;
            if (call is { IsEnded: false })
                _backlog.Expect(call, Math.Min(length, MaxLength) - call.Unread);
            return call;
        }
    }

    /// <inheritdoc cref="CallWindow.RecordRead"/>
    public void RecordRead(CallWindow call, int bytes)
    {
        lock (_lock)
        {
            if (!call.IsRemoved)
                Record(call, Math.Min(bytes, call.Unread));
        }

        output.Flush();
    }

    /// <inheritdoc cref="CallWindow.Dispose"/>
    public void Release(CallWindow call)
    {
        lock (_lock)
            Remove(call);
        output.Flush();
    }

    /// <summary>The connection has ended. Responses that a client is still reading stay charged.</summary>
    public void Close()
    {
        lock (_lock)
        {
            (_isClosed, _bonus, _unacknowledged) = (true, 0, 0);
            foreach (var call in _calls.Values.ToArray())
            {
                End(call);
                Record(call, read: 0);
            }

            Settle();
        }
    }

    private void Record(CallWindow call, int read)
    {
        call.Unread -= read;
        call.Owed += read;
        if (TryGrant(call))
            TryRaise();
        if (!call.IsEnded)
            _backlog.Observe(call, call.Window.Size + _bonus);

        var overdraft = Math.Max(0, call.Unread - Math.Max(call.Window.Size, Options.MinWindow));
        _overdraft += overdraft - call.Overdraft;
        call.Overdraft = overdraft;
        if (call is { IsEnded: true, Overdraft: 0 })
            Remove(call);
        else
            Settle();
    }

    private bool TryGrant(CallWindow call)
    {
        if (call.IsEnded || call.Owed < (call.Window.Size + _bonus) / 4)
            return false;
        var before = call.Window.Size;
        call.Window.Take(call.Owed);
        call.Owed = 0;
        // A service cannot be asked to return this credit. So large windows never make the budget short.
        var limit = (int)Math.Clamp(before + budget.Spare, Options.ModestWindow, Options.MaxWindow);
        var use = new WindowUse(time.GetTimestamp(), _roundTrip, _roundTrip, call.Unread, LeastGap: time.TicksOf(ReceiveWindow.LeastGap));
        output.QueueCredit(call.Id, call.Window.Update(use, Options, budget, limit));
        _grown += call.Window.Size - before;
        _wasUsed = true;
        return true;
    }

    private void End(CallWindow call)
    {
        if (call.IsEnded)
            return;
        call.IsEnded = true;
        _open--;
        _backlog.Remove(call);
        _grown -= call.Window.Size - Options.MinWindow;
        call.Window.Release(call.Window.Size, Options, budget);
    }

    private void Remove(CallWindow call)
    {
        if (call.IsRemoved)
            return;
        End(call);
        call.IsRemoved = true;
        _calls.Remove(call.Id);
        _overdraft -= call.Overdraft;
        Settle();
    }

    private long LoanFor(int bonus) => _overdraft + Math.Min(Math.Max(_credit, ConnectionWindow), (long)_open * bonus);

    // A bonus has to fit twice, so that the next call does not end it again.
    private void TryRaise()
    {
        if (_bonus == WindowBonus.Large || time.GetTimestamp() < _raiseAt)
            return;
        if (WindowBonus.Fits(WindowBonus.Large, 2 * (LoanFor(WindowBonus.Large) - _loan), budget))
        {
            Announce(WindowBonus.Large);
            return;
        }

        if (_bonus == 0 && WindowBonus.Fits(WindowBonus.Small, 2 * (LoanFor(WindowBonus.Small) - _loan), budget))
            Announce(WindowBonus.Small);
        // The first windows of idle streams may be what is in the way.
        if (budget.Held - _loan - _grown > budget.Free / 4)
            budget.Reclaim(time.GetTimestamp(), time.TicksOf(PollInterval));
    }

    /// <summary>Charges the loan to the budget, after lowering the bonus until that fits.</summary>
    private void Settle()
    {
        var bonus = _bonus;
        while (LoanFor(bonus) > _loan && !WindowBonus.Fits(bonus, LoanFor(bonus) - _loan, budget))
            bonus = WindowBonus.Below(bonus);
        if (bonus < _bonus)
        {
            _raiseAt = time.GetTimestamp() + time.TicksOf(PollInterval);
            Announce(bonus);
        }

        // Until the service has seen the SETTINGS, it may use the former bonus.
        var loan = _unacknowledged > 0 ? Math.Max(LoanFor(_bonus), _loan) : LoanFor(_bonus);
        budget.Return((int)(_loan - loan));
        _loan = loan;
        if (loan > 0)
            _timer ??= SharedTicks.For(time).CreateTimer(static windows => ((CallWindows)windows!).Poll(), this, PollInterval, PollInterval);
    }

    private void Announce(int bonus)
    {
        if (bonus < _bonus)
            _allowance = Math.Max(_allowance, _credit + Tolerance);
        _bonus = bonus;
        _unacknowledged++;
        _acknowledgedAt = null;
        output.QueueInitialWindow(Options.MinWindow + bonus);
        // With a smaller window, a call may have no credit left, and nothing to read that would grant more.
        foreach (var call in _calls.Values)
            TryGrant(call);
    }

    private void Refill()
    {
        output.QueueCredit(0, (int)(ConnectionWindow - _credit));
        _credit = Math.Max(_credit, ConnectionWindow);
    }

    private void Poll()
    {
        lock (_lock)
        {
            RemoveOrphans();
            EndWaitForAcks();
            var kept = WindowBonus.KeptOf(_bonus, _wasUsed, budget);
            if (_open > 0 && kept < _bonus)
                Announce(kept);
            _wasUsed = false;
            if (_loan == 0)
            {
                _timer?.Dispose();
                _timer = null;
            }
        }

        output.Flush();
    }

    // Go's server acknowledges several SETTINGS with one frame, so some acknowledgements never come.
    private void EndWaitForAcks()
    {
        if (_acknowledgedAt is not { } last || time.GetElapsedTime(last) < PollInterval)
            return;
        (_unacknowledged, _acknowledgedAt) = (0, null);
        Settle();
    }

    // A request that is cancelled just as its whole response arrives gets neither a reader nor RST_STREAM.
    private void RemoveOrphans()
    {
        if (_calls.Count == _open)
            return;
        foreach (var call in _calls.Values.Where(static call => call is { IsEnded: true, IsClaimed: false }).ToArray())
        {
            if (call.WasOrphan)
                Remove(call);
            call.WasOrphan = true;
        }
    }
}
