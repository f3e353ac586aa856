using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http;
using Pico.Server.Errors;
using Pico.Server.Observing;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// The body of a client's request on its way to an HTTP/2 service. Each piece is sent when it has come: .NET's HTTP/2 client would gather them, but whoever streams
/// may wait for the answer to a piece before the next. The first bytes are kept until the service answers, so that a request that it refuses can be sent again.
/// </summary>
internal sealed class RequestBody(HttpContext context, ExchangeClock clock, RequestWatch? watch)
{
    /// <summary>Where a request finds its body.</summary>
    public static readonly HttpRequestOptionsKey<RequestBody> Key = new("pico.body");

    /// <summary>The most that is kept: enough for a usual call, little enough for thousands that wait for their answer.</summary>
    private const int MaxKept = 32 * 1024;

    private static readonly byte[] OneByte = new byte[1];

    private readonly PipeReader _client = context.Request.BodyReader;
    private ArrayBufferWriter<byte>? _kept; // all that was read, until that is too much
    private readonly Lock _taking = new();
    private int _turn; // under _taking; another number for each try
    private long _taken;
    private bool _isComplete;
    private ConnectionLoad? _connection; // of the try that is sending
    private LinkedListNode<TimeSpan>? _wait;

    /// <summary>The lane of the latest try.</summary>
    public H2cLane? Lane { get; set; }

    /// <summary>True if all that was read of it could be sent once more.</summary>
    public bool IsRepeatable { get; private set; } = true;

    /// <summary>True if it was not sent to its end, because trailers followed it.</summary>
    public bool HasTrailers { get; private set; }

    /// <summary>Completes when nobody reads the client's body any more. Never fails.</summary>
    public Task Sending { get; private set; } = Task.CompletedTask;

    /// <summary>A head is about to be sent. False if the body is gone; else the try before, which may not have ended yet, takes no more of it.</summary>
    public bool TryBegin()
    {
        lock (_taking)
        {
            _turn++;
            return IsRepeatable;
        }
    }

    /// <summary>Sends the body to <paramref name="service"/>, from its beginning; <paramref name="cancellationToken"/> fires when the service wants no more of it.</summary>
    public Task SendAsync(Stream service, CancellationToken cancellationToken)
    {
        var sending = SendAfterAsync(Sending, Volatile.Read(ref _turn), service, cancellationToken);
        Sending = QuietAsync(sending);
        return sending;
    }

    private static async Task QuietAsync(Task task) => await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    // The try before may still be about to end, and only one may read.
    private async Task SendAfterAsync(Task former, int turn, Stream service, CancellationToken cancellationToken)
    {
        await former;
        if (!IsRepeatable)
            throw new IOException("The request was retried, but its body is no longer available.");

        _connection = Lane?.Load;
        clock.BodyBegins();
        using var refused = _client.StopOn(cancellationToken);
        using var over = _client.StopOn(clock.Token);
        try
        {
            if (_kept is not null)
                await WriteAsync(service, _kept.WrittenMemory);
            await service.FlushAsync(clock.Token); // the head may go before anything has come
            while (!_isComplete)
                _isComplete = await SendPieceAsync(turn, service, cancellationToken);
        }
        catch (HttpRequestException e) when (!IsRepeatable)
        {
            throw new RequestRefusedException(e); // for the other, .NET's client would try again
        }

        clock.RequestSent();
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<bool> SendPieceAsync(int turn, Stream service, CancellationToken cancellationToken)
    {
        var read = await ReadAsync();
        // A service takes a body for whole when it has its length. So the last piece waits until it is known that no trailers follow.
        var awaitsEnd = !read.IsCompleted && _taken + read.Buffer.Length == context.Request.ContentLength;
        if (read.IsCanceled || cancellationToken.IsCancellationRequested)
        {
            AdvanceTo(read.Buffer.Start, examined: awaitsEnd ? read.Buffer.End : null);
            clock.Token.ThrowIfCancellationRequested();
            // Only its end is missing. For one more byte, the stream would complain of the length instead.
            if (_taken == context.Request.ContentLength)
                return true;
            // The stream knows why the service wants no more, and throws that. Nothing is sent.
            if (cancellationToken.IsCancellationRequested)
                await service.WriteAsync(OneByte, cancellationToken);
            return false;
        }

        if (awaitsEnd)
        {
            AdvanceTo(read.Buffer.Start, examined: read.Buffer.End);
            return false;
        }

        if (read.IsCompleted && RequestTrailers.HaveArrived(context))
        {
            AdvanceTo(read.Buffer.End);
            HasTrailers = true;
            clock.Fail(ProxyError.BadRequest);
            throw new OperationCanceledException(clock.Token);
        }

        if (!TryTake(turn, read.Buffer))
        {
            AdvanceTo(read.Buffer.Start);
            throw new RequestRefusedException();
        }

        _taken += read.Buffer.Length;
        watch?.AddIn(read.Buffer.Length);
        try
        {
            foreach (var segment in read.Buffer)
                await WriteAsync(service, segment);
        }
        finally
        {
            AdvanceTo(read.Buffer.End);
        }

        await service.FlushAsync(clock.Token);
        clock.Touch();
        return read.IsCompleted;
    }

    /// <summary>Writes to the service, and lets the connection measure the wait for its window.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask WriteAsync(Stream service, ReadOnlyMemory<byte> bytes)
    {
        _wait ??= new(default);
        _connection?.BeginWait(_wait);
        try
        {
            await service.WriteAsync(bytes, clock.Token);
        }
        finally
        {
            _connection?.EndWait(_wait);
        }
    }

    /// <summary>Reads the next piece. A fault of the client's fails the clock.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> ReadAsync()
    {
        clock.WaitsForClient = true;
        try
        {
            var read = await _client.ReadAsync();
            clock.Touch();
            return read.Limit(ExchangeRules.MaxPiece);
        }
        catch (Exception exception)
        {
            clock.Fail(ClientFaults.Of(exception));
            throw;
        }
        finally
        {
            clock.WaitsForClient = false;
        }
    }

    /// <summary>
    /// Gives a piece back. A fault of the client's fails the clock here too: Kestrel's HTTP/2 counts a piece only now,
    /// and throws for a client that has left before it cancels the request's token.
    /// </summary>
    private void AdvanceTo(SequencePosition consumed, SequencePosition? examined = null)
    {
        try
        {
            _client.AdvanceTo(consumed, examined ?? consumed);
        }
        catch (Exception exception)
        {
            clock.Fail(ClientFaults.Of(exception));
            throw;
        }
    }

    private bool TryTake(int turn, in ReadOnlySequence<byte> piece)
    {
        lock (_taking)
        {
            if (turn == _turn)
                Keep(piece);
            return turn == _turn;
        }
    }

    private void Keep(in ReadOnlySequence<byte> piece)
    {
        if (piece.IsEmpty || !IsRepeatable)
            return;
        if (clock.AnsweredAt != 0 || context.Request.ContentLength > MaxKept || piece.Length + (_kept?.WrittenCount ?? 0) > MaxKept)
        {
            (_kept, IsRepeatable) = (null, false);
            return;
        }

        _kept ??= new();
        foreach (var segment in piece)
            _kept.Write(segment.Span);
    }
}
