using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;

namespace Pico.Tunnel.Resuming;

/// <summary>Joins an agent's connection with a stream to the node that has its tunnel. It passes the bytes as they are, and keeps nothing.</summary>
public static class ResumeRelay
{
    /// <summary>Passes on both HELLOs, and then all bytes both ways until either side ends. Disposes of both; never throws.</summary>
    /// <returns>
    /// The refusal if the other node has no such tunnel, otherwise null. After a refusal, the caller still owns the agent's connection and must answer it.
    /// </returns>
    /// <param name="agent">The agent's connection, after its HELLO.</param>
    /// <param name="hello">That HELLO.</param>
    /// <param name="stream">The stream to the tunnel's node.</param>
    /// <param name="cancellationToken">Aborts the relay when this node stops. The tunnel's node then waits for the agent to resume elsewhere.</param>
    public static async Task<TunnelEnd?> RunAsync(Handshake agent, TunnelHello hello, TunnelStream stream, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(agent);
        ArgumentNullException.ThrowIfNull(stream);
        await using var far = new StreamCarrier(stream, agent.Transport.RemoteAddress);
        await using var cut = cancellationToken.UnsafeRegister(static state => ((TunnelStream)state!).Abort(StreamError.Draining), stream);
        var near = agent.Transport;
        try
        {
            var answer = await new Handshake(far, agent.Options, agent.Time).ExchangeAsync(hello, CancellationToken.None);
            await agent.AnswerAsync(answer, CancellationToken.None);
        }
        catch (TunnelException e) when (e.Error == TunnelError.UnknownTunnel)
        {
            return new TunnelEnd(e.Error, e.Message);
        }
        catch (TunnelException)
        {
            near.Abort();
            far.Abort();
            await near.DisposeAsync();
            return null;
        }

        stream.OnBroken(Abort, near); // a write to an agent that is gone would wait for minutes
        using var closed = new CancellationTokenSource();
        TransportEnd client = new(near, agent.Options.CloseTimeout, closed), service = new(far, agent.Options.CloseTimeout, closed);
        await StreamSplice.RunAsync(new EndPair(client, service, agent.Time), closed.Token);
        await Task.WhenAll(client.ReleaseAsync(), service.ReleaseAsync());
        await near.DisposeAsync();
        return null;

        static void Abort(object? transport) => ((TunnelTransport)transport!).Abort();
    }

    /// <summary>A tunnel's connection as an end of a splice. It has no half-close, so its close fires <paramref name="closed"/>, which ends both.</summary>
    private sealed class TransportEnd(TunnelTransport transport, TimeSpan closeTimeout, CancellationTokenSource closed) : ISpliceEnd
    {
        private readonly FrameReceiver _receiver = new(transport, keepsBlock: false);
        private Task _closing = Task.CompletedTask;

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            var isOpen = !_receiver.Unread.IsEmpty || await _receiver.ReceiveAsync();
            return new(new(_receiver.UnreadMemory), isCanceled: false, isCompleted: !isOpen);
        }

        public void Advance(in ReadOnlySequence<byte> taken) => _receiver.Consume((int)taken.Length);

        public ValueTask WriteAsync(ReadOnlySequence<byte> data)
        {
            var block = BlockPool.Large.Rent();
            data.CopyTo(block.Bytes.AsSpan(TunnelTransport.BatchStart));
            return transport.SendBatchAsync(block, TunnelTransport.BatchStart + (int)data.Length);
        }

        public void CompleteOutput() => _closing = CloseAsync();

        public void Abort(StreamError error) => transport.Abort();

        public async Task ReleaseAsync()
        {
            await _closing;
            transport.Abort();
            _receiver.Release();
        }

        private async Task CloseAsync()
        {
            await transport.CloseAsync(closeTimeout).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await closed.CancelAsync();
        }
    }
}
