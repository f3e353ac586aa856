using System.Buffers;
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
/// </code>
/// </summary>
/// <param name="client">The end on the client's side.</param>
/// <param name="service">The end on the service's side.</param>
/// <param name="time">The clock.</param>
public class EndPair(ISpliceEnd client, ISpliceEnd service, TimeProvider time)
{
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
    private int _error;

    /// <summary>The end on the client's side.</summary>
    public ISpliceEnd Client => client;

    /// <summary>The end on the service's side.</summary>
    public ISpliceEnd Service => service;

    /// <summary>How long both ends may be silent; zero: for ever.</summary>
    public TimeSpan IdleTimeout { get; init; }

    /// <summary>The error code for a failed end that has no code of its own, such as a socket.</summary>
    public StreamError SocketBreak { get; init; } = StreamError.ServiceReset;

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

    /// <summary>Detects whether a reset merely follows an orderly close (rule 5).</summary>
    public Farewell Farewell { get; } = new();

    // True while a failed service's data is still being delivered. A failed client's data is dropped, because its service might never read.
    private bool HasLastWords => _readsService && ErrorOf(service) is StreamError.ServiceReset or StreamError.TunnelLost;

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

    internal void RecordWritten(bool isClients, long bytes)
    {
        RecordActivity();
        Bytes.Add(isClients, bytes);
        if (isClients)
            _longestRequest = Math.Max(_longestRequest, Bytes.There - Volatile.Read(ref _answered));
        else
            Volatile.Write(ref _answered, Bytes.There);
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
        Fail(exception is StreamException ofStream ? OfBreak(ofStream.Error) : SocketBreak, broken);
    }

    internal void Fail(StreamError error, ISpliceEnd? broken = null) // 2
    {
        if (Interlocked.CompareExchange(ref _error, (int)error, (int)StreamError.None) == (int)StreamError.None)
            HasClientBroken = broken == client;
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

    private void OnClientBroken() => Fail(OfBreak(ErrorOf(client)), client);

    private void OnServiceBroken()
    {
        if (HasLastWords)
            _ = EndStandstillAsync(); // 3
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
