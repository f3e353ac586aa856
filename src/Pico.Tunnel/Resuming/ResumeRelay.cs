using Pico.Tunnel.Buffers;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Resuming;

/// <summary>Joins an agent's connection with a stream to the node that has its tunnel. It passes the bytes as they are, and keeps nothing.</summary>
public static class ResumeRelay
{
    /// <summary>Passes on both HELLOs, and then all bytes both ways until either side ends. Disposes of both; never throws.</summary>
    /// <returns>Null, unless the other node says that it has no such tunnel. The agent's connection is then still the caller's, and unanswered.</returns>
    /// <param name="agent">The agent's connection, after its HELLO.</param>
    /// <param name="hello">That HELLO.</param>
    /// <param name="stream">The stream to the tunnel's node.</param>
    /// <param name="cancellationToken">Cuts both, since this node stops. The agent resumes elsewhere, and the tunnel's node waits for that.</param>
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
        var passing = new[] { PassAsync(near, far, agent.Options.CloseTimeout), PassAsync(far, near, agent.Options.CloseTimeout) };
        await Task.WhenAny(passing);
        near.Abort();
        far.Abort();
        await Task.WhenAll(passing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await near.DisposeAsync();
        return null;

        static void Abort(object? transport) => ((TunnelTransport)transport!).Abort();
    }

    private static async Task PassAsync(TunnelTransport from, TunnelTransport to, TimeSpan closeTimeout)
    {
        var receiver = new FrameReceiver(from, keepsBlock: false);
        try
        {
            while (await receiver.ReceiveAsync())
            {
                while (!receiver.Unread.IsEmpty)
                {
                    var block = BlockPool.Large.Rent();
                    var count = Math.Min(receiver.Unread.Length, block.Bytes.Length - TunnelTransport.BatchStart);
                    receiver.Unread[..count].CopyTo(block.Bytes.AsSpan(TunnelTransport.BatchStart));
                    receiver.Consume(count);
                    await to.SendBatchAsync(block, TunnelTransport.BatchStart + count);
                }
            }
        }
        finally
        {
            receiver.Release();
        }

        await to.CloseAsync(closeTimeout);
    }
}
