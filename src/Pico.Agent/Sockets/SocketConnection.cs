using System.Buffers;
using System.Net.Sockets;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Sockets;

/// <summary>A plain TCP connection. The socket's own value tasks allocate nothing per call.</summary>
internal sealed class SocketConnection : ServiceConnection
{
    private readonly long _takenBefore;

    public SocketConnection(Socket socket, SocketBudget? budget = null)
        : base(socket, budget)
    {
        // For the synchronous receive, which would else wait.
        socket.Blocking = false;
        TcpState.TryGetAcknowledged(socket, out _takenBefore, out _);
    }

    public override ValueTask<int> ReceiveAsync(Memory<byte> buffer) => Socket.ReceiveAsync(buffer, SocketFlags.None);

    public override ValueTask<int> TryReceiveAsync(Memory<byte> buffer)
    {
        var received = Socket.Receive(buffer.Span, SocketFlags.None, out var error);
        return error switch
        {
            SocketError.Success => ValueTask.FromResult(received),
            SocketError.WouldBlock => ValueTask.FromResult(-1),
            _ => ValueTask.FromException<int>(new SocketException((int)error)),
        };
    }

    public override ValueTask CompleteSendAsync()
    {
        Relayed.CompleteOutput();
        return ValueTask.CompletedTask;
    }

    public override bool TryGetTaken(out long bytes, out bool isFinal)
    {
        var good = TcpState.TryGetAcknowledged(Socket, out bytes, out isFinal);
        bytes -= _takenBefore;
        return good;
    }

    protected override ValueTask<int> SendSomeAsync(ReadOnlySequence<byte> data) => Socket.SendSomeAsync(data);
}
