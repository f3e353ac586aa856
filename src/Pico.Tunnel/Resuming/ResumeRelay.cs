using Pico.Tunnel.Buffers;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Resuming;

/// <summary>Joins an agent's connection with a stream to the node that has its tunnel. It passes the bytes as they are, and keeps nothing.</summary>
public static class ResumeRelay
{
    /// <summary>Sends the agent's HELLO on, and then all bytes both ways until either side ends. Disposes of both; never throws.</summary>
    /// <param name="agent">The agent's connection, after its HELLO.</param>
    /// <param name="hello">That HELLO.</param>
    /// <param name="stream">The stream to the tunnel's node.</param>
    /// <param name="cancellationToken">Cuts both, since this node stops. The agent resumes elsewhere, and the tunnel's node waits for that.</param>
    public static async Task RunAsync(Handshake agent, TunnelHello hello, TunnelStream stream, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(agent);
        ArgumentNullException.ThrowIfNull(stream);
        await using var near = agent.Transport;
        await using var far = new StreamCarrier(stream, near.RemoteAddress);
        await using var cut = cancellationToken.UnsafeRegister(static state => ((TunnelStream)state!).Abort(StreamError.Draining), stream);
        stream.OnBroken(Abort, near); // a write to an agent that is gone would wait for minutes
        await Handshake.SendHelloAsync(far, hello).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var passing = new[] { PassAsync(near, far, agent.Options.CloseTimeout), PassAsync(far, near, agent.Options.CloseTimeout) };
        await Task.WhenAny(passing);
        near.Abort();
        far.Abort();
        await Task.WhenAll(passing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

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
