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
///   2 one end breaks, or both are idle  both are reset, so that a cut never looks like an end
///   3 the service breaks                what it sent before is passed on first, as long as the client takes something now and then
///   4 an end stops taking bytes         its own direction decides, since it may have answered early and closed in order
///   5 a reset follows a farewell        that is no failure
///   6 a client that has ended is gone   both are reset, once a slow service has had time to read the client's bytes
/// </code>
/// </summary>
/// <param name="client">The end on the client's side.</param>
/// <param name="service">The end on the service's side.</param>
/// <param name="time">The clock.</param>
public class EndPair(ISpliceEnd client, ISpliceEnd service, TimeProvider time)
{
    /// <summary>In bytes per second. Nothing shows how far a service has read after its client's end, so it gets the time for this rate.</summary>
    private const int SlowestService = 2048;

    /// <summary>The last bytes of a client that is gone get at least this time. It covers the longest pause of a session.</summary>
    private static readonly TimeSpan LeastDelivery = TimeSpan.FromSeconds(155);

    /// <summary>How long a service may take no byte of a client that is gone. The credit of a slow service comes minutes apart.</summary>
    private static readonly TimeSpan LongestStandstill = TimeSpan.FromMinutes(30);

    private Task _back = Task.CompletedTask; // the pump from the service to the client
    private volatile bool _readsService = true;
    private long _lastBytes; // a timestamp, only under an idle time-out
    private long _answered; // the client's bytes before the service's last ones
    private long _longestRequest; // the most bytes that the client has sent without an answer in between
    private int _error;

    /// <summary>The end on the client's side.</summary>
    public ISpliceEnd Client => client;

    /// <summary>The end on the service's side.</summary>
    public ISpliceEnd Service => service;

    /// <summary>How long both may be silent; zero: for ever.</summary>
    public TimeSpan IdleTimeout { get; init; }

    /// <summary>The code for a break of an end that is no stream, and so has no code of its own.</summary>
    public StreamError SocketBreak { get; init; } = StreamError.ServiceReset;

    /// <summary>What has passed.</summary>
    public SpliceBytes Bytes { get; } = new();

    /// <summary>The first reason for which both ends were reset; <see cref="StreamError.None"/> if they were not.</summary>
    public StreamError Error => (StreamError)Volatile.Read(ref _error);

    /// <summary>True if <see cref="Error"/> is a break of the client's end.</summary>
    public bool HasClientBroken { get; private set; }

    /// <summary>True once all bytes of the client, and its end, are passed on.</summary>
    public bool HasClientEnded { get; private set; }

    /// <summary>True once all bytes of the service, and its end, are passed on.</summary>
    public bool HasServiceEnded { get; private set; }

    /// <summary>Whether client and service have said their last words (5).</summary>
    public Farewell Farewell { get; } = new();

    // What a lost client sent is not passed on: its service may take nothing, for ever.
    private bool HasLastWords => _readsService && ErrorOf(service) is StreamError.ServiceReset or StreamError.TunnelLost;

    internal ITimer? WatchIdleness()
    {
        if (IdleTimeout <= TimeSpan.Zero)
            return null;
        RecordActivity();
        // Looked at four times in the allowed time, so that bytes cost a timestamp and no timer.
        return time.CreateTimer(static pair => ((EndPair)pair!).FailIfIdle(), this, IdleTimeout / 4, IdleTimeout / 4);
    }

    /// <summary>Each pump may stand still in a wait for one end, which a reset of the other would not end.</summary>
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
        // An answer does not prove that the service has read everything. So any upload counts, and only a client with small requests is soon given up.
        var underWay = Math.Min(_longestRequest, TunnelOptions.Default.MaxWindow);
        return client.Watch?.BeginWaitForAnswer(LeastDelivery + TimeSpan.FromSeconds(underWay / SlowestService)) ?? default;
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

        // A service may have broken while its rest was passed on. In this order, so that a later break finds that nothing is passed on any more.
        (HasServiceEnded, _readsService) = (true, false);
        if (ErrorOf(service) is not StreamError.None and var error)
            Fail(OfBreak(error));
    }

    /// <summary>The pump that leads <paramref name="to"/> an end has stopped, because <paramref name="broken"/> has thrown.</summary>
    internal void RecordFailure(ISpliceEnd to, ISpliceEnd broken, Exception exception)
    {
        if (to == client)
            _readsService = false;
        var hasOnlyStopped = broken == to && to.HasStoppedTaking && client.Error == StreamError.None && service.Error == StreamError.None;
        if (HasLastWords || hasOnlyStopped)
            return; // 3, 4: the other pump ends both
        Fail(exception is StreamException ofStream ? OfBreak(ofStream.Error) : SocketBreak, broken);
    }

    internal void Fail(StreamError error, ISpliceEnd? broken = null) // 2
    {
        if (Interlocked.CompareExchange(ref _error, (int)error, (int)StreamError.None) == (int)StreamError.None)
            HasClientBroken = broken == client;
        AbortBoth(error);
    }

    /// <summary>What the break of <paramref name="side"/> means, if it has broken.</summary>
    protected virtual StreamError ErrorOf(ISpliceEnd side)
    {
        ArgumentNullException.ThrowIfNull(side);
        return side.Error;
    }

    /// <summary>Resets both ends. From any thread, repeatedly.</summary>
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

    /// <summary>Without an idle time-out, a client that takes nothing would else keep its connection for ever, though nobody serves it any more.</summary>
    private async Task EndStandstillAsync()
    {
        await (client is IByteStream ? WhenWritesStopAsync() : client.WhenTakenAsync(_back));
        if (!_back.IsCompleted)
            Fail(StreamError.IdleTimeout);
    }

    /// <summary>For a client behind <c>forward</c> or another node. Only credit shows here that it reads, and that of a slow one comes minutes apart.</summary>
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
