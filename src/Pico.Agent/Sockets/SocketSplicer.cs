using System.Net.Sockets;
using Pico.Agent.Endpoints;
using Pico.Agent.Serving;
using Pico.Tunnel;
using Pico.Tunnel.Ends;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;
using Pico.Tunnel.Splicing;
using Pico.Tunnel.Streams;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Sockets;

/// <summary>How the splice of a TCP connection has ended.</summary>
/// <param name="Facts">The facts from which <see cref="EndTable"/> determines why the connection ended.</param>
/// <param name="Failure">The TCP connection's own failure, if that has ended it. It is only for messages.</param>
/// <param name="PeerReason">The stream's <see cref="IByteStream.PeerReason"/>. It is only for messages.</param>
/// <param name="HasServiceEnded">The service has ended its direction in order.</param>
/// <param name="AbortedAt">The <see cref="SocketEnd.AbortedAt"/> of the TCP connection.</param>
internal readonly record struct SpliceOutcome(EndFacts Facts, Exception? Failure, string? PeerReason, bool HasServiceEnded, long AbortedAt);

/// <summary>
/// Joins streams and sessions to TCP connections with a <see cref="StreamSplice"/>, and holds the state that all <see cref="SocketEnd"/>s share.
/// </summary>
/// <param name="buffers">Supplies the receive buffers.</param>
/// <param name="time">The clock.</param>
/// <param name="statistics">Where the bytes are counted.</param>
/// <param name="servesClients">True in <c>forward</c>, whose sockets lead to clients instead of services.</param>
/// <param name="maxBandwidth">The bits per second of all streams together, in each direction; 0 for no limit.</param>
internal sealed class SocketSplicer(
    ReceiveBuffers buffers, TimeProvider time, ForwardingStatistics statistics, bool servesClients = false, long maxBandwidth = 0)
{
    /// <summary>How long a stream stays open after its service has closed cleanly and stopped reading. The peer may still be reading the response.</summary>
    private static readonly TimeSpan LingerTime = TimeSpan.FromSeconds(5);

    private readonly SocketWatcher _watcher = new(time);
    private readonly Pacer? _inbound = maxBandwidth > 0 ? new(maxBandwidth, time) : null;
    private readonly Pacer? _outbound = maxBandwidth > 0 ? new(maxBandwidth, time) : null;

    /// <inheritdoc cref="SocketWatcher.HasUndelivered"/>
    public bool HasUndelivered => _watcher.HasUndelivered;

    /// <summary>The connections to services that carry no pooled HTTP requests.</summary>
    public Uploads Uploads { get; } = new(time);

    /// <summary>If set, it is told of each connection while that is spliced.</summary>
    public ApplicationConnections? Application { get; init; }

    /// <summary>
    /// Relays bytes, and closes both ends before it returns. Never throws. With <paramref name="delivered"/>, the connection carries HTTP requests,
    /// so a close by the service ends both directions. <paramref name="target"/> is null for a client's connection.
    /// </summary>
    public async Task<SpliceOutcome> RunAsync(IByteStream stream, ServiceConnection connection, DeliveredBytes? delivered = null, EndpointTarget? target = null)
    {
        var socket = new SocketEnd(connection, stream, buffers, statistics, time)
        {
            IsClients = servesClients,
            Delivered = delivered,
            Inbound = _inbound?.Join(),
            Outbound = _outbound?.Join(),
        };
        using var watch = connection.StartWatch(_watcher, socket.Break);
        var pair = servesClients ? new EndPair(socket, stream, time) : new EndPair(stream, socket, time);
        if (target is not null)
            Application?.Add(target, connection, pair.Bytes);
        if (target is not null && delivered is null)
            Uploads.Add(pair);
        await StreamSplice.RunAsync(pair, CancellationToken.None);
        Uploads.Remove(pair);
        Application?.Remove(connection);

        // An early response, such as a 413, must arrive complete although the service stopped reading.
        if (socket.HasStoppedTaking && stream.Error == StreamError.None)
            await LingerAsync(stream);
        await socket.CloseAsync();
        await stream.DisposeAsync();
        return new(CollectFacts(stream, connection, socket, pair), socket.Failure, stream.PeerReason, pair.HasServiceEnded, socket.AbortedAt);
    }

    /// <summary>Discards input until the stream ends, or resets it after a time-out. An immediate reset could overtake the response.</summary>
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
                    await pace.WaitAsync((int)length);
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

    private EndFacts CollectFacts(IByteStream stream, ServiceConnection connection, SocketEnd socket, EndPair pair)
    {
        var (witness, ofSocket, ofStream) = servesClients
            ? (EndWitness.Forwarder, EndSource.Client, EndSource.NodeTowardService)
            : (EndWitness.Agent, EndSource.Service, EndSource.NodeTowardClient);
        var source = stream.PeerReason is not null ? ofStream : socket.Failure is not null ? ofSocket : EndSource.Witness;
        var session = stream as Session;
        return new(witness, stream.Error, source)
        {
            IsSession = session is not null,
            Decision = connection.Share is { WasResetForMemory: true } ? EndReason.OutOfMemory : session?.GivenUpFor,
            IsComplete = session is { HasEndedInOrder: true },
            IsFarewell = pair.Farewell.IsSaid,
            // Only a node adds a message to ServiceReset, so such a reset did not come from the agent.
            IsAgentGone = session?.Legs.Current is { Error: StreamError.ServiceReset, PeerWords: not null },
            TunnelEnd = stream.Tunnel.End?.Error,
            LastLeg = session?.Legs.Current.Error ?? StreamError.None,
        };
    }
}
