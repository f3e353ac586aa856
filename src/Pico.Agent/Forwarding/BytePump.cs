using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Forwarding;

/// <summary>
/// Moves bytes between a stream and a TCP connection, both ways at once, until both directions have ended.
/// <code>
///   tunnel ══ Input ──▶ (1) send from the stream's own segments ──▶ service
///   tunnel ◀══ Write ── (3) one lent block ◀── (2) wait with a small block, or with none ── service
/// </code>
/// (4) The end of one direction is passed on as a half-close; the other lives on.
/// (5) A reset or failure ends both, on both sides, as a reset: never as an orderly end.
/// (6) So does a break that no read or write reports, which a <see cref="SocketWatch"/> finds.
/// (7) Under a limit of bandwidth, each piece waits for its turn. The peer gets credit only for what was sent, so that paces it too.
/// </summary>
/// <param name="buffers">What is received goes there.</param>
/// <param name="time">The clock.</param>
/// <param name="statistics">Where the bytes are counted.</param>
/// <param name="servesClients">
/// The connections are clients', in <c>forward</c>: each gets what its service said before it broke, and then the reset. A service's connection is reset at once.
/// </param>
/// <param name="maxBandwidth">The bits per second of all streams together, in each direction; 0 for no limit.</param>
internal sealed class BytePump(ReceiveBuffers buffers, TimeProvider time, ForwardingStatistics statistics, bool servesClients = false, long maxBandwidth = 0)
{
    /// <summary>How long a stream lingers whose service no longer takes data but ended its own orderly: the peer may still be reading the answer.</summary>
    private static readonly TimeSpan LingerTime = TimeSpan.FromSeconds(5);

    /// <summary>More than a tunnel reads at once. The rest of a read would cost a send of its own, and wake the service for little.</summary>
    private const int MaxSend = 160 * 1024;

    private readonly SocketWatcher _watcher = new(time);
    private readonly Pacer? _inbound = maxBandwidth > 0 ? new(maxBandwidth, time) : null;
    private readonly Pacer? _outbound = maxBandwidth > 0 ? new(maxBandwidth, time) : null;

    /// <summary>
    /// Never throws; both ends are closed when it returns. Gives the service's failure, if that ended it. With <paramref name="delivered"/> the service's end ends both directions:
    /// the connection carries requests, and serves none after that.
    /// </summary>
    public async Task<Exception?> RunAsync(IByteStream stream, ServiceConnection service, DeliveredBytes? delivered = null)
    {
        using var watch = service.StartWatch(_watcher, _ => // (6)
        {
            delivered?.Break(stream);
            stream.Abort(StreamError.ServiceReset);
            service.Abort();
        });
        var (inbound, outbound) = (_inbound?.Join(), _outbound?.Join());
        var toService = SendToServiceAsync(stream, service, delivered, inbound);
        // Each direction may stand still in a wait for the service, which a reset of the stream would not end.
        stream.OnBroken(_ => OnBroken(stream, service, toService, inbound, outbound), null); // (5)
        var failure = await ReceiveFromServiceAsync(stream, service, delivered, outbound);
        var end = await toService;
        if (failure is StreamException)
            await ResetAsync(service);
        // An early answer (a 413 before the body was read, say) comes whole although the service stopped reading.
        if (end == SendEnd.ServiceClosed && failure is null)
            await LingerAsync(stream);
        if (service.Share is { HasBacklog: true })
            await service.WhenTakenAsync(Task.CompletedTask, time);
        service.Dispose();
        await stream.DisposeAsync();
        return watch?.Cause ?? (end == SendEnd.ResetByPeer ? null : failure);
    }

    private enum SendEnd
    {
        Completed,
        ResetByPeer,
        BrokenByService,
        ServiceClosed,
    }

    private static void RecordTurn(ServiceConnection connection, bool isClients, int bytes, bool isEnd)
    {
        if (isClients)
            connection.Farewell.RecordClient(bytes, isEnd);
        else
            connection.Farewell.RecordService(bytes);
    }

    private void OnBroken(IByteStream stream, ServiceConnection service, Task toService, Pacer.Flow? inbound, Pacer.Flow? outbound)
    {
        if (servesClients && stream.Error is StreamError.ServiceReset or StreamError.TunnelLost)
            _ = ResetAsync(service, toService); // the sending loop comes to the break, or to the end before it, behind the data
        else if (stream.Error == StreamError.TunnelLost)
            service.Close();
        else
            service.Abort();
        inbound?.Leave();
        outbound?.Leave();
    }

    private async Task ResetAsync(ServiceConnection service, Task? toService = null)
    {
        await service.WhenTakenAsync(toService ?? Task.CompletedTask, time);
        service.Close();
    }

    private async Task<SendEnd> SendToServiceAsync(IByteStream stream, ServiceConnection service, DeliveredBytes? delivered, Pacer.Flow? pace)
    {
        var reading = true;
        try
        {
            while (true)
            {
                var result = await stream.ReadAsync();
                // A piece at a time: what was sent is given back before the next is, so that the peer sees how fast the service is.
                var length = (int)Math.Min(result.Buffer.Length, pace?.Piece ?? MaxSend);
                reading = false;
                RecordTurn(service, isClients: !servesClients, length, isEnd: result.IsCompleted && length == result.Buffer.Length);
                try
                {
                    if (pace is not null && length > 0)
                        await pace.WaitAsync(length); // (7)
                    if (delivered?.TryBegin(length) == false)
                        return SendEnd.ServiceClosed;
                    if (length > 0)
                        await service.SendAsync(result.Buffer.Slice(0, length)); // (1)
                    reading = true;
                    statistics.CountToService(length);
                }
                finally
                {
                    // Also after a failure: blocks that are still lent at the stream's end do not return to their pool.
                    stream.Advance(result.Buffer.Slice(0, reading ? length : 0));
                }

                if (!result.IsCompleted || length < result.Buffer.Length)
                    continue;
                reading = false;
                service.Watch?.RecordUse(); // the peer has to acknowledge the end too
                await service.CompleteSendAsync(); // (4)
                return SendEnd.Completed;
            }
        }
        catch (Exception e) when (reading)
        {
            await ResetAsync(service); // (5)
            return e is StreamException { Error: StreamError.ServiceReset } ? SendEnd.BrokenByService : SendEnd.ResetByPeer;
        }
        catch (Exception)
        {
            // The receiving side finds out whether the service closed or reset the connection.
            return SendEnd.ServiceClosed;
        }
    }

    private async Task<Exception?> ReceiveFromServiceAsync(IByteStream stream, ServiceConnection service, DeliveredBytes? delivered, Pacer.Flow? pace)
    {
        var size = new ReceiveSize();
        var waiting = buffers.BeginWaiting();
        try
        {
            while (true)
            {
                // A connection whose reads are large would cut off each one's beginning with the small block.
                var small = size.IsSmallest ? waiting : null;
                var first = await service.ReceiveAsync(small?.Memory ?? Memory<byte>.Empty); // (2)
                if (small is not null)
                {
                    if (!await PassOnAsync(stream, small.Memory[..first], service, delivered, pace))
                        return null;
                    size.Note(first, small.Memory.Length);
                    if (first < small.Memory.Length)
                        continue;
                }

                int received, asked;
                do
                {
                    var block = buffers.Rent(size);
                    try
                    {
                        asked = Math.Min(block.Memory.Length, ReceiveSize.Max);
                        received = await service.TryReceiveAsync(block.Memory[..asked]);
                        if (received < 0)
                            break;
                        if (!await PassOnAsync(stream, block.Memory[..received], service, delivered, pace)) // (3)
                            return null;
                    }
                    finally
                    {
                        buffers.Return(block);
                    }

                    size.Note(received, asked);
                }
                while (received == asked);
            }
        }
        catch (Exception e)
        {
            delivered?.Break(stream);
            stream.Abort(StreamError.ServiceReset); // (5)
            if (e is not StreamException)
                service.Abort();
            return e;
        }
        finally
        {
            buffers.EndWaiting(waiting);
        }
    }

    /// <summary>False when that was the service's end.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<bool> PassOnAsync(
        IByteStream stream, ReadOnlyMemory<byte> data, ServiceConnection service, DeliveredBytes? delivered, Pacer.Flow? pace)
    {
        if (data.IsEmpty)
        {
            if (await service.FindResetAsync(time) is { } reset)
                throw new IOException($"The connection broke: {reset.Message}", reset);
            if (delivered is not null)
                await delivered.EndAsync(stream, service);
            service.HasEnded = true;
            RecordTurn(service, isClients: servesClients, bytes: 0, isEnd: true);
            stream.CompleteOutput(); // (4)
            return false;
        }

        var share = service.Share;
        share?.RecordReceived(data.Length);
        RecordTurn(service, isClients: servesClients, data.Length, isEnd: false);
        do
        {
            var length = Math.Min(data.Length, pace?.Piece ?? int.MaxValue);
            if (pace is not null)
            {
                share?.Pause();
                await pace.WaitAsync(length); // (7)
            }

            var writing = stream.WriteAsync(data[..length]);
            if (!writing.IsCompleted)
                share?.Pause();
            using (service.Watch?.BeginWait(writing.IsCompleted))
                await writing;
            statistics.CountFromService(length);
            data = data[length..];
        }
        while (!data.IsEmpty);
        share?.Resume();
        return true;
    }

    /// <summary>Throws away what still comes, for a while, then resets; a reset at once could overtake the answer at the peer.</summary>
    public async Task LingerAsync(IByteStream stream)
    {
        using var timeout = new CancellationTokenSource(LingerTime, time);
        var pace = _inbound?.Join();
        using var leaving = pace is null ? default : timeout.Token.UnsafeRegister(static flow => ((Pacer.Flow)flow!).Leave(), pace);
        try
        {
            while (true)
            {
                var result = await stream.ReadAsync(timeout.Token);
                var length = result.IsCompleted ? result.Buffer.Length : Math.Min(result.Buffer.Length, pace?.Piece ?? int.MaxValue);
                if (pace is not null && !result.IsCompleted)
                    await pace.WaitAsync((int)length); // (7)
                stream.Advance(result.Buffer.Slice(0, length));
                if (result.IsCompleted)
                    return;
            }
        }
        catch (Exception e) when (e is OperationCanceledException or StreamException or SocketException)
        {
            stream.Abort(StreamError.ServiceReset);
        }
    }
}
