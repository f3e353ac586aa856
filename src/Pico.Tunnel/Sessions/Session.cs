using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Ends;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Tunnel.Sessions;

/// <summary>
/// One end of a TCP connection that outlives the servers it passes (docs/contributing/protocol.md, section 8). The forwarder and the agent each have one.
/// <code>
///   forwarder ══ leg ══ node ══ leg ══ agent       a leg is an ordinary stream; the nodes keep nothing
///
///   1 a write goes to the leg and into a replay log, where it stays until the peer acknowledges it; writes wait while the log is full
///   2 the leg is lost: reads and writes wait, for as long as <see cref="SessionWait"/> says
///   3 the forwarder opens another leg, and both ends report how much they have consumed (<see cref="SessionLegs"/>)
///   4 each end resends the rest from its log, and skips duplicates
/// </code>
/// A half-close travels in PROGRESS. The leg gets FIN only when both ends have consumed everything, since nodes forget a stream after both FINs.
/// </summary>
public sealed class Session : IByteStream
{
    private readonly Lock _lock = new(); // guards all parts; never held while a stream is read, written or reset
    private readonly SessionState _state;
    private readonly SessionKeeper _keeper;
    private readonly SessionSender _sender;
    private bool _isTickDue;

    // Only the reader uses these.
    private TunnelStream? _lent; // the leg of the last read
    private TunnelStream? _exhausted; // a leg that has thrown
    private bool _isEndLent;

    /// <summary>Begins a session on <paramref name="leg"/>, whose ACCEPT had a ticket. It owns the stream from now on.</summary>
    /// <param name="leg">The first leg.</param>
    /// <param name="keeper">What the sessions of this end share.</param>
    /// <param name="peerRoom">The <see cref="SessionTicket.Room"/> of the other end.</param>
    /// <param name="isAgent">This end has accepted the stream.</param>
    /// <param name="endpoint">In a forwarder, the endpoint whose budget share the session's replay log uses.</param>
    public Session(TunnelStream leg, SessionKeeper keeper, int peerRoom, bool isAgent, string endpoint = SessionBudget.AnyEndpoint)
    {
        ArgumentNullException.ThrowIfNull(leg);
        ArgumentNullException.ThrowIfNull(keeper);
        _state = new SessionState(peerRoom);
        (_keeper, _sender) = (keeper, new SessionSender(_state, keeper.Budget, endpoint));
        Legs = new SessionLegs(leg, _lock, _state, _sender, keeper.Time) { PeerRoom = peerRoom, IsAgent = isAgent };
        keeper.Add(this);
        lock (_lock)
        {
            _state.OwesConfirmation = !isAgent;
            ReportLater();
        }

        Legs.Follow(leg);
    }

    /// <summary>Manages the current leg and its replacement.</summary>
    public SessionLegs Legs { get; }

    /// <inheritdoc/>
    public TunnelConnection Tunnel => Legs.Current.Tunnel;

    /// <inheritdoc/>
    public StreamError Error => Legs.Error;

    /// <inheritdoc/>
    public string? PeerReason => Legs.PeerReason;

    /// <inheritdoc/>
    public StreamTraffic? Traffic { get; set; }

    /// <summary>True if both sides have half-closed, and the peer has acknowledged all data. This side's half-close may still be unacknowledged.</summary>
    public bool HasEndedInOrder
    {
        get
        {
            lock (_lock)
                return _state.HaveBothEnded && _state.Acknowledged >= _state.Written;
        }
    }

    /// <summary>True if the peer has not acknowledged all data yet.</summary>
    public bool HasDataInFlight
    {
        get
        {
            lock (_lock)
                return _state.Acknowledged < _state.Written;
        }
    }

    /// <summary>Why the forwarder has ended the session on purpose, or null. It is reported as <see cref="EndFacts.Decision"/>.</summary>
    public EndReason? GivenUpFor { get; set; }

    /// <summary>The timestamp since which the forwarder's resume attempts have not reached the agent; null if no such failure is known.</summary>
    public long? NoWaySince
    {
        get
        {
            lock (_lock)
                return field;
        }

        set
        {
            lock (_lock)
                field = value;
        }
    }

    internal SessionSender Sender => _sender;

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            TunnelStream leg;
            Task? changed = null;
            lock (_lock)
            {
                if (_state.LeftToTake == 0)
                    return Lend(leg: null, ReadOnlySequence<byte>.Empty);
                leg = Legs.Current;
                if (leg == _exhausted)
                {
                    Legs.ThrowIfBroken();
                    changed = Legs.Changed;
                }
            }

            if (changed is not null)
            {
                await changed.WaitAsync(cancellationToken); // 2
                continue;
            }

            ReadResult result;
            try
            {
                result = await leg.Input.ReadAsync(cancellationToken);
            }
            catch (Exception e) when (e is StreamException or InvalidOperationException) // the latter if a resume has replaced and closed this leg
            {
                _exhausted = leg;
                Legs.OnLegBroken(leg);
                continue;
            }

            if (TryTake(leg, result, out var taken))
                return taken;
        }
    }

    /// <inheritdoc/>
    public void Advance(in ReadOnlySequence<byte> taken)
    {
        var count = taken.Length;
        TunnelStream? leg;
        bool isReplaced;
        lock (_lock)
        {
            (leg, _lent) = (_lent, null);
            isReplaced = leg is not null && !Legs.EndRead(leg, count);
            if (_state.Take(count, isEnd: _isEndLent && count == _state.LeftToTake))
                Legs.Report();
            else
                ReportLater();
            if (_state.IsComplete)
                Legs.RaiseChanged();
        }

        Traffic?.AddReceived((int)count);
        if (!isReplaced)
        {
            leg?.Input.AdvanceTo(taken.End);
            return;
        }

        // The thread that replaced the leg may not have reset it yet.
        // Reset it with Moved before closing, so that the peer learns why it ends.
        leg!.Abort(StreamError.Moved);
        leg.CloseAfterReading();
    }

    /// <inheritdoc/>
    public ValueTask WriteAsync(ReadOnlySequence<byte> data) => WriteAsync(data.IsSingleSegment ? data.First : data.ToArray()); // socket reads have one segment

    /// <summary>Sends all of <paramref name="data"/>, and keeps it until the peer has taken it.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask WriteAsync(ReadOnlyMemory<byte> data)
    {
        do
        {
            var count = Log(data.Span, out var leg, out var changed); // 1
            Traffic?.AddSent(count);
            try
            {
                if (leg is not null)
                    await leg.WriteAsync(data[..count]);
            }
            catch (StreamException)
            {
                // Unless the error ends the session, the next leg gets these bytes from the replay log.
                Legs.OnLegBroken(leg!);
                lock (_lock)
                    Legs.ThrowIfBroken();
            }

            data = data[count..];
            if (changed is not null)
                await changed; // 1, 2
        }
        while (!data.IsEmpty);
    }

    /// <inheritdoc/>
    public void CompleteOutput()
    {
        lock (_lock)
        {
            _state.End();
            Legs.Report();
        }
    }

    /// <inheritdoc/>
    public void Abort(StreamError error) => Legs.Abort(error);

    /// <inheritdoc/>
    public void OnBroken(Action<object?> callback, object? state) => Legs.OnBroken(callback, state);

    /// <summary>If both sides have half-closed, waits until the peer acknowledges everything or the session fails. Otherwise resets the session.</summary>
    public async ValueTask DisposeAsync()
    {
        bool haveBothEnded;
        lock (_lock)
            haveBothEnded = _state.HaveBothEnded;
        if (haveBothEnded)
            await Legs.FinishAsync();
        Legs.Close();
        _keeper.Remove(this);
    }

    /// <inheritdoc cref="SessionSender.Drop"/>
    internal bool DropLog()
    {
        lock (_lock)
            return _sender.Drop();
    }

    /// <summary>Sends the delayed acknowledgement, if any.</summary>
    internal void Tick()
    {
        lock (_lock)
        {
            _isTickDue = false;
            if (_state.Tick())
                Legs.Report();
        }
    }

    /// <summary>Appends as many bytes as fit to the replay log, and returns their count.</summary>
    /// <param name="data">What is to be written.</param>
    /// <param name="leg">Where the caller has to write those bytes; null if there are none, or a replay sends them.</param>
    /// <param name="changed">The task to await before writing the remainder; null if everything fit.</param>
    private int Log(ReadOnlySpan<byte> data, out TunnelStream? leg, out Task? changed)
    {
        int count;
        lock (_lock)
        {
            Legs.ThrowIfBroken();
            count = _sender.Write(data);
            leg = count == 0 || _sender.IsReplaying ? null : Legs.Current;
            changed = count == data.Length ? null : Legs.Changed;
            if (changed is not null && _state.Urge())
                Legs.Report();
        }

        if (_sender.IsHeldBack)
            _keeper.MakeRoom(_sender.Endpoint);
        return count;
    }

    /// <summary>False if <paramref name="result"/> has nothing new, and the reader has to read again.</summary>
    private bool TryTake(TunnelStream leg, in ReadResult result, out ReadResult taken)
    {
        taken = default;
        var buffer = result.Buffer;
        long repeated;
        bool isWrong;
        lock (_lock)
        {
            if (leg != Legs.Current)
                return false; // a resume has replaced and closed this leg
            repeated = Legs.SkipRepeated(buffer.Length); // 4
            isWrong = repeated == 0 && (buffer.IsEmpty ? result.IsCompleted && _state.LeftToTake != 0 : buffer.Length > _state.LeftToTake);
            if (repeated == 0 && !buffer.IsEmpty && !isWrong)
            {
                Legs.BeginRead(leg);
                taken = Lend(leg, buffer);
                return true;
            }
        }

        leg.Input.AdvanceTo(buffer.GetPosition(repeated));
        if (!isWrong)
            return false;
        _exhausted = leg;
        Abort(StreamError.ProtocolError); // a FIN that PROGRESS did not announce, or data beyond the announced end
        return false;
    }

    private ReadResult Lend(TunnelStream? leg, ReadOnlySequence<byte> buffer)
    {
        (_lent, _isEndLent) = (leg, buffer.Length == _state.LeftToTake);
        return new ReadResult(buffer, isCanceled: false, _isEndLent);
    }

    private void ReportLater()
    {
        if (_isTickDue || !_state.HasUntold)
            return;
        _isTickDue = true;
        _keeper.TickSoon(this);
    }
}
