using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Pico.Server.Errors;
using Pico.Server.Proxy.Connections;
using Pico.Server.Upstreams.Pooling;
using Pico.Tunnel;
using Pico.Tunnel.Streams;
using Pico.Tunnel.Transports;

namespace Pico.Server.Proxy.Http1;

/// <summary>Is told how the body of a request goes. Called from the pump's own flow.</summary>
internal interface IBodyObserver
{
    /// <summary>Some of the body was taken.</summary>
    void OnBodyProgress();

    /// <summary>The body is larger than allowed; what still comes of it is thrown away.</summary>
    void OnBodyTooLarge();

    /// <summary>The pump is over: <see cref="ProxyError.None"/> at the body's end.</summary>
    void OnBodyEnd(ProxyError error);
}

/// <summary>
/// Sends what did not fit behind the head of a request's body, while the response is already read. When the service takes no more, what still
/// comes is thrown away, so that the client gets to reading the response.
/// </summary>
internal sealed class RequestBodyPump(PipeReader input, RequestIntake intake, IBodyObserver observer, SocketWatch? socket)
{
    private volatile bool _discards; // from some point on
    private volatile bool _stops;
    private volatile bool _pauses;
    private volatile TunnelStream? _writingTo;
    private Task<ProxyError>? _running;
    private SentBody? _sent;
    private volatile HeldBody? _held;

    /// <summary>The service has not been sent all of the body.</summary>
    public bool HasDiscarded => _discards;

    /// <summary>It is waiting for the service to take what came, not for the client.</summary>
    public bool WaitsForService => _writingTo is not null;

    /// <summary>The time since the tunnel last took bytes of the request. Null unless the pump <see cref="WaitsForService"/>. Any thread.</summary>
    public TimeSpan? SinceLastSent => _writingTo?.MeasureSendPause();

    /// <summary>True from <see cref="Start"/> to the end of <see cref="FinishAsync"/>.</summary>
    public bool IsRunning => _running is not null;

    /// <summary>Forgets the last request's body.</summary>
    public void Clear() => (_discards, _stops, _held) = (false, false, null);

    /// <summary>
    /// Starts sending the remaining body to <paramref name="stream"/>, or discards it if that is null. Copies the sent bytes to
    /// <paramref name="sent"/>, if given, for a retry. With <paramref name="held"/>, it first waits for the service's answer to <c>Expect</c>.
    /// </summary>
    public void Start(TunnelStream? stream, SentBody? sent = null, HeldBody? held = null)
    {
        _discards = stream is null;
        _held = held;
        _sent = sent;
        _stops = false;
        _running = RunAsync(stream);
    }

    /// <summary>Tells a held body what the service has answered so far.</summary>
    public void RecordAnswer(ResponseRelay response)
    {
        if (response.SaidContinue)
            _held?.RecordAnswer(StatusCodes.Status100Continue, AuthenticationOffer.None);
        else if (response.IsFinal)
            _held?.RecordAnswer(response.Status, response.Offer);
    }

    /// <summary>From now on what comes is thrown away.</summary>
    public void Discard() => _discards = true;

    /// <summary>Ends a wait for the client; one for the service ends when its stream is aborted. Any thread.</summary>
    public void Stop()
    {
        _stops = true;
        input.CancelPendingRead();
    }

    /// <summary>Ends it where it stands, so that <see cref="Start"/> can go on from there; its stream must have been aborted.</summary>
    public async ValueTask PauseAsync()
    {
        _pauses = true;
        input.CancelPendingRead();
        await FinishAsync();
        _pauses = false;
    }

    /// <summary>Waits for its end: <see cref="ProxyError.None"/> if the body was read to its own.</summary>
    public async ValueTask<ProxyError> FinishAsync()
    {
        if (_running is null)
            return ProxyError.None;
        _held?.Release();
        var result = await _running;
        _running = null;
        return result;
    }

    private async Task<ProxyError> RunAsync(TunnelStream? stream)
    {
        ProxyError end;
        try
        {
            end = await PumpAsync(stream);
        }
        catch (Exception e) when (e.IsConnectionEnd())
        {
            end = ProxyError.ClientGone;
        }

        if (!_pauses || end != ProxyError.None)
            observer.OnBodyEnd(end);
        return end;
    }

    private async ValueTask<ProxyError> PumpAsync(TunnelStream? stream)
    {
        if (_held is { } held)
        {
            await held.WaitAsync();
            if (_pauses)
                return ProxyError.None;
        }

        while (true)
        {
            var read = await input.ReadAsync();
            if (_held is { IsRefused: true })
                _discards = true;
            var good = intake.Body.TryTake(read.Buffer, out var used);
            var isComplete = intake.Body.IsComplete;
            if (!_discards && intake.IsBodyTooLarge)
            {
                _discards = true;
                observer.OnBodyTooLarge();
            }

            if (used > 0)
                _sent?.Add(read.Buffer.Slice(0, used));
            if (used > 0 && !_discards)
            {
                _writingTo = stream;
                if (!await TrySendAsync(stream!, read.Buffer.Slice(0, used)))
                    _discards = true; // not by |=, which would undo a Discard that came during the wait
                _writingTo = null;
            }

            var consumed = read.Buffer.GetPosition(used);
            input.AdvanceTo(consumed, isComplete || !good ? consumed : read.Buffer.End);
            if (!good)
                return ProxyError.BadRequest;
            if (isComplete)
                return ProxyError.None;
            if (read.IsCompleted)
                return ProxyError.ClientGone;
            if (_pauses)
                return ProxyError.None;
            if (_stops)
                return ProxyError.RequestTimeout;
            if (used > 0 && _discards)
                observer.OnBodyProgress();
        }
    }

    /// <summary>False if the service takes no more. That is no error of its own: the response, or its absence, tells.</summary>
    private async ValueTask<bool> TrySendAsync(TunnelStream stream, ReadOnlySequence<byte> bytes)
    {
        try
        {
            // One write for the whole read costs less CPU than several. SinceLastSent shows whether a long write still moves.
            var writing = stream.WriteAsync(bytes);
            using (socket?.BeginWait(writing.IsCompleted))
                await writing;
            observer.OnBodyProgress(); // before SinceLastSent stops vouching for the upload
            return true;
        }
        catch (StreamException)
        {
            return false;
        }
    }
}
