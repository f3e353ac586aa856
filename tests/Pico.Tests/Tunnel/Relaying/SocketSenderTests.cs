using System.Buffers;
using System.Net.Sockets;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;
using static Pico.Tests.Fixtures.Tunnel.SocketPair;

namespace Pico.Tests.Tunnel.Relaying;

/// <summary>Sends, and a reader that comes to EOF during one. For that, a test delays the send's result, as a busy thread pool does.</summary>
public sealed class SocketSenderTests
{
    private readonly TestClock _clock = new();
    private readonly TaskCompletionSource _sendMayEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact(Timeout = 60_000)]
    public async Task Reader_WaitsForTheSendThatGotTheReset()
    {
        using var pair = await ConnectAsync();
        await ResetAsync(pair);
        var (sending, finding) = await ReadEndDuringSendAsync(pair.Near);
        Assert.False(finding.IsCompleted);

        _sendMayEnd.SetResult();

        Assert.Same(await Assert.ThrowsAsync<SocketException>(() => sending), await finding);
    }

    [Fact(Timeout = 60_000)]
    public async Task Send_ThatHangsOnAClosedConnection_CountsAsABreak()
    {
        using var pair = await ConnectAsync();
        await ResetAsync(pair);
        var (sending, finding) = await ReadEndDuringSendAsync(pair.Near);

        _clock.Advance(SocketSender.MaxWait);

        Assert.NotNull(await finding);
        _sendMayEnd.SetResult();
        await Assert.ThrowsAsync<SocketException>(() => sending);
    }

    [Fact(Timeout = 60_000)]
    public async Task HalfClose_IsOrderly_AndWaitsForNoSend()
    {
        using var pair = await ConnectAsync();
        pair.Peer.Shutdown(SocketShutdown.Send);

        var (sending, finding) = await ReadEndDuringSendAsync(pair.Near);

        Assert.Null(await finding);
        _sendMayEnd.SetResult();
        await sending;
    }

    [Fact(Timeout = 60_000)]
    public async Task Send_ThatIsTakenInParts_DeliversAll()
    {
        using var pair = await ConnectAsync();
        var sender = new SocketSender(pair.Near, data => pair.Near.SendSomeAsync(data.Slice(0, Math.Min(data.Length, 300))));

        await sender.SendAsync(new(new byte[1000]));
        pair.Near.Shutdown(SocketShutdown.Send);

        Assert.Equal(1000, await CountToEndAsync(pair.Peer));
    }

    [Theory(Timeout = 60_000)]
    [InlineData(SocketError.ConnectionReset, true)]
    [InlineData(SocketError.Shutdown, false)]
    public async Task Failure_ThatTlsHasWrapped_IsABreakOrAnEnd(SocketError error, bool isBreak)
    {
        using var pair = await ConnectAsync();
        var sender = new SocketSender(pair.Near, _ => ValueTask.FromException<int>(new IOException("Unable to write.", new SocketException((int)error))));

        await Assert.ThrowsAsync<IOException>(async () => await sender.SendAsync(new(new byte[1])));

        Assert.Equal((isBreak, !isBreak), (await sender.FindBreakAsync(_clock) is not null, sender.HasFoundEnd));
    }

    private static async Task ResetAsync(SocketPair pair)
    {
        pair.Peer.Close(timeout: 0);
        await Eventually.TrueAsync(() => TcpState.IsOver(pair.Near));
    }

    private async Task<(Task Sending, Task<Exception?> Finding)> ReadEndDuringSendAsync(Socket socket)
    {
        var sender = new SocketSender(socket, SendSlowlyAsync);
        var sending = sender.SendAsync(new(new byte[1])).AsTask();
        Assert.Equal(0, await socket.ReceiveAsync(new byte[1], Stop));
        return (sending, sender.FindBreakAsync(_clock).AsTask());

        async ValueTask<int> SendSlowlyAsync(ReadOnlySequence<byte> data)
        {
            var sent = socket.SendSomeAsync(data).AsTask();
            await _sendMayEnd.Task;
            return await sent;
        }
    }
}
