using System.Buffers;
using Pico.Core.Tasks;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Streams;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.Splicing;

/// <summary>
/// The two ends of a relayed connection, and the one rule for how they close, in server, agent and <c>forward</c>. Any thread.
/// <code>
///   1 one end sends its last byte       the other gets a half-close, and the other direction lives on
///   2 one end breaks, or both are idle  both are reset, so that a cut never looks like an orderly close
///   3 the service breaks                its earlier data is delivered first, as long as the client keeps reading
///   4 a write to one end fails          reading that end decides the outcome, since it may have answered early and closed gracefully
///   5 a reset follows an orderly close  this is not a failure
///   6 a half-closed client is gone      both are reset, once a slow service has had time to read the client's bytes
///   7 the client resets                 its earlier data gets two seconds to reach the service, unless access was withdrawn
/// </code>
/// </summary>
/// <param name="client">The end on the client's side.</param>
/// <param name="service">The end on the service's side.</param>
/// <param name="time">The clock.</param>
public class EndPair(ISpliceEnd client, ISpliceEnd service, TimeProvider time)
{
    /// <summary>
    /// How long a reset waits at each hop for the client's earlier bytes. Unless they move, the time that they have already waited counts,
    /// so the hops' waits do not add up in front of a service that does not read.
    /// </summary>
    public static readonly TimeSpan LastBytesTimeout = TimeSpan.FromSeconds(2);

    private const long NotBlocked = long.MinValue;

    /// <summary>The slowest assumed read rate of a service, in bytes per second. Its real progress is invisible after the client's half-close.</summary>
    private const int SlowestService = 2048;

    /// <summary>Up to this size, a request counts as a greeting or query that its departed client has given up on, and not as an upload.</summary>
    private const int MaxSmallRequest = 16 * 1024;

    /// <summary>The minimum time allowed for delivering a departed client's last bytes. It covers the longest pause of a session.</summary>
    private static readonly TimeSpan LeastDelivery = TimeSpan.FromSeconds(155);

    /// <summary>How long delivery of a departed client's bytes may stall. A busy service, such as a printer, can pause for many minutes.</summary>
    private static readonly TimeSpan LongestStandstill = TimeSpan.FromMinutes(30);

    private Task _back = Task.CompletedTask; // the pump from the service to the client
    private volatile bool _readsService = true;
    private long _lastBytes; // a timestamp, only under an idle time-out
    private long _answered; // the client's byte count when the service last sent data
    private long _longestRequest; // the most bytes that the client has sent without an answer in between
    private long _blockedAt = NotBlocked; // when the pending write to the service began
    private TaskCompletionSource? _pendingReset;
    private int _error;

    /// <summary>The end on the client's side.</summary>
    public ISpliceEnd Client => client;

    /// <summary>The end on the service's side.</summary>
    public ISpliceEnd Service => service;

    /// <summary>How long both ends may be silent; zero: for ever.</summary>
    public TimeSpan IdleTimeout { get; init; }

    /// <summary>Tells whether the client has lost its access, which can break its end just as its own reset does. Null if that cannot happen.</summary>
    public Func<bool>? IsWithdrawn { get; set; }

    /// <summary>The relayed byte counts.</summary>
    public SpliceBytes Bytes { get; } = new();

    /// <summary>The first reason for which both ends were reset; <see cref="StreamError.None"/> if they were not.</summary>
    public StreamError Error => (StreamError)Volatile.Read(ref _error);

    /// <summary>True if <see cref="Error"/> is a break of the client's end.</summary>
    public bool HasClientBroken { get; private set; }

    /// <summary>True once the client's data and half-close have been forwarded.</summary>
    public bool HasClientEnded { get; private set; }

    /// <summary>True once the service's data and half-close have been forwarded.</summary>
    public bool HasServiceEnded { get; private set; }

    /// <summary>True while bytes of the client wait for the service to take them.</summary>
    public bool IsServiceBehind => Volatile.Read(ref _blockedAt) != NotBlocked;

    /// <summary>True if the client has sent more than a greeting or a query since the service last answered.</summary>
    public bool HasUnansweredUpload => Bytes.There - Volatile.Read(ref _answered) > MaxSmallRequest;

    /// <summary>Detects whether a reset merely follows an orderly close (rule 5).</summary>
    public Farewell Farewell { get; } = new();

    /// <summary>The pump from the client to the service. Set it before the other pump starts.</summary>
    internal Task ClientPump { get; set; } = Task.CompletedTask;

    /// <summary>Completes when a reset that waits for the client's last bytes, if there is one, has been passed on.</summary>
    internal Task PendingReset => Volatile.Read(ref _pendingReset)?.Task ?? Task.CompletedTask;

    // True while a failed service's data is still being delivered.
    private bool HasLastWords => _readsService && ErrorOf(service) is StreamError.ServiceReset or StreamError.TunnelLost;

    private bool HoldsClosedClientsBytes => HasClientEnded && !_back.IsCompleted && service.Watch is { HasUndelivered: true };

    internal ITimer? WatchIdleness()
    {
        if (IdleTimeout <= TimeSpan.Zero)
            return null;
        RecordActivity();
        // Polls four times per time-out, so that traffic only updates a timestamp and never resets a timer.
        return time.CreateTimer(static pair => ((EndPair)pair!).FailIfIdle(), this, IdleTimeout / 4, IdleTimeout / 4);
    }

    /// <summary>Subscribes to both ends' failures, because a pump that is blocked on one end would miss a reset of the other.</summary>
    internal void WatchBreaks(Task back)
    {
        _back = back;
        client.Watch?.LimitStandstill(LongestStandstill); // 6
        client.OnBroken(static pair => ((EndPair)pair!).OnClientBroken(), this);
        service.OnBroken(static pair => ((EndPair)pair!).OnServiceBroken(), this);
    }

    /// <summary>Watches a client that has sent its last byte. Only keep-alive shows whether it has closed, or waits for its answer.</summary>
    internal SocketWatch.ReaderWait WatchWaitingClient() // 6
    {
        // A response does not prove that the service has read everything, so the time allowed grows with the largest request so far.
        var underWay = Math.Min(_longestRequest, TunnelOptions.Default.MaxWindow);
        var patience = LeastDelivery + TimeSpan.FromSeconds(underWay / SlowestService);
        if (underWay > MaxSmallRequest && patience < LongestStandstill)
            patience = LongestStandstill;
        return client.Watch?.BeginWaitForAnswer(patience) ?? default;
    }

    internal void RecordRead(bool isClients, in ReadOnlySequence<byte> piece, bool isLast)
    {
        RecordActivity();
        var isClose = isLast || Farewell.EndsWithAlert(piece);
        if (isClients)
            Farewell.RecordClient(piece.Length, isClose);
        else
            Farewell.RecordService(piece.Length, isClose);
        if (!piece.IsEmpty)
            Bytes.Begin(isClients, piece.FirstSpan);
    }

    /// <summary>Records that bytes from <paramref name="from"/> wait for the other end to take them.</summary>
    internal SocketWatch.ReaderWait BeginWait(ISpliceEnd from)
    {
        if (from == client)
            Volatile.Write(ref _blockedAt, time.GetTimestamp());
        return from.BeginWait();
    }

    internal void RecordWritten(bool isClients, long bytes)
    {
        RecordActivity();
        Bytes.Add(isClients, bytes);
        if (!isClients)
        {
            Volatile.Write(ref _answered, Bytes.There);
            return;
        }

        _longestRequest = Math.Max(_longestRequest, Bytes.There - Volatile.Read(ref _answered));
        Volatile.Write(ref _blockedAt, NotBlocked);
    }

    internal void PassEnd(ISpliceEnd to) // 1
    {
        to.CompleteOutput();
        if (to == service)
        {
            HasClientEnded = true;
            return;
        }

        // The service may have failed while its last data was forwarded. Clear _readsService before checking, so that a concurrent failure is not missed.
        (HasServiceEnded, _readsService) = (true, false);
        if (ErrorOf(service) is not StreamError.None and var error)
            Fail(OfBreak(error));
    }

    /// <summary>Records that the pump writing to <paramref name="to"/> has stopped, because <paramref name="broken"/> threw.</summary>
    internal void RecordFailure(ISpliceEnd to, ISpliceEnd broken, Exception exception)
    {
        if (to == client)
            _readsService = false;
        var hasOnlyStopped = broken == to && to.HasStoppedTaking && client.Error == StreamError.None && service.Error == StreamError.None;
        if (HasLastWords || hasOnlyStopped)
            return; // rules 3 and 4: the opposite direction's pump will close both ends
        var error = exception is StreamException ofStream ? ofStream.Error : StreamError.ServiceReset;
        if (broken == client)
            FailClient(ErrorOf(client) is not StreamError.None and var known ? known : error);
        else
            Fail(OfBreak(error), service);
    }

    internal void Fail(StreamError error, ISpliceEnd? broken = null) // 2
    {
        RecordError(error, broken);
        AbortBoth(error);
    }

    /// <summary>Returns the error code of <paramref name="side"/>, or <c>None</c> if it has not failed.</summary>
    protected virtual StreamError ErrorOf(ISpliceEnd side)
    {
        ArgumentNullException.ThrowIfNull(side);
        return side.Error;
    }

    /// <summary>Resets both ends. Thread-safe and idempotent.</summary>
    protected virtual void AbortBoth(StreamError reason)
    {
        client.Abort(reason);
        service.Abort(reason);
    }

    private static StreamError OfBreak(StreamError error) => error == StreamError.TunnelLost ? StreamError.ServiceReset : error;

    private void RecordError(StreamError error, ISpliceEnd? broken)
    {
        if (Interlocked.CompareExchange(ref _error, (int)error, (int)StreamError.None) == (int)StreamError.None)
            HasClientBroken = broken == client;
    }

    // A closed client that is gone counts as one that has reset, since only that code lets the last hop deliver its bytes.
    private void OnClientBroken() => FailClient(HasClientEnded && client.Watch?.Cause is not null ? StreamError.ServiceReset : ErrorOf(client));

    private void FailClient(StreamError error)
    {
        var isAbortedHere = client is IByteStream { PeerReason: null };
        if (service.Error != StreamError.None || OfBreak(error) != StreamError.ServiceReset)
            Fail(OfBreak(error), client);
        else if (IsWithdrawn?.Invoke() == true)
            Fail(StreamError.Cancelled, client); // with this code, the next hops do not wait either
        else if (isAbortedHere || error == StreamError.TunnelLost)
            Fail(StreamError.ServiceReset, client);
        else
            Own(ResetAfterLastBytesAsync()); // 7
    }

    // Without the task, neither end might ever learn that the other has broken.
    private void Own(Task task) => BackgroundTask.Own(task, "ending a connection", this, static pair => pair.AbortBoth(StreamError.Internal));

    private async Task ResetAfterLastBytesAsync()
    {
        var reset = new TaskCompletionSource();
        if (Interlocked.CompareExchange(ref _pendingReset, reset, null) is not null)
            return;
        try
        {
            RecordError(StreamError.ServiceReset, client);
            await WaitForLastBytesAsync();
            await WaitForPausedServiceAsync();
            AbortBoth(StreamError.ServiceReset);
        }
        finally
        {
            reset.SetResult();
        }
    }

    private async Task WaitForLastBytesAsync()
    {
        var written = Bytes.There;
        var blocked = Volatile.Read(ref _blockedAt) is not NotBlocked and var since ? time.GetElapsedTime(since) : TimeSpan.Zero;
        if (blocked >= LastBytesTimeout)
            return;
        var delivered = WhenDeliveredAsync();
        await delivered.WaitAsync(LastBytesTimeout - blocked, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Bytes.There != written) // the service reads again, so it gets the full time
            await delivered.WaitAsync(blocked, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // Only the last hop sees that the service has not taken all of a closed client's bytes, so an earlier hop may have given up too soon (rule 6).
    // A service that writes ends the wait, as it would get a reset from the closed client itself.
    private async Task WaitForPausedServiceAsync()
    {
        var began = time.GetTimestamp();
        while (HoldsClosedClientsBytes && time.GetElapsedTime(began) < LongestStandstill)
            await _back.WaitAsync(SocketWatcher.Interval, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // A socket's reset also discards what the kernel has not sent yet.
    private async Task WhenDeliveredAsync()
    {
        await ClientPump;
        await service.WhenTakenAsync(Task.CompletedTask);
    }

    private void OnServiceBroken()
    {
        if (HasLastWords)
            Own(EndStandstillAsync()); // 3
        else
            Fail(OfBreak(ErrorOf(service)), service);
    }

    /// <summary>Resets a client that stops reading after its service has failed. Without an idle time-out, it would otherwise stay connected forever.</summary>
    private async Task EndStandstillAsync()
    {
        await (client is IByteStream ? WhenWritesStopAsync() : client.WhenTakenAsync(_back));
        if (!_back.IsCompleted)
            Fail(StreamError.IdleTimeout);
    }

    /// <summary>
    /// Waits until writes to a client behind <c>forward</c> or another node finish or stall.
    /// Only window updates show its progress, and they can be minutes apart.
    /// </summary>
    private async Task WhenWritesStopAsync()
    {
        for (var seen = -1L; !_back.IsCompleted && seen != Bytes.Back;)
        {
            seen = Bytes.Back;
            await _back.WaitAsync(TcpState.MaxUnobservedWait, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void RecordActivity()
    {
        if (IdleTimeout > TimeSpan.Zero)
            Volatile.Write(ref _lastBytes, time.GetTimestamp());
    }

    private void FailIfIdle()
    {
        if (time.GetElapsedTime(Volatile.Read(ref _lastBytes)) >= IdleTimeout)
            Fail(StreamError.IdleTimeout);
    }
}
