using System.Buffers;
using System.IO.Pipelines;
using System.Threading.Channels;
using Pico.Server.Tcp;
using Pico.Server.Tunnels.Http;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;
using Pico.Tunnel.Transports;

namespace Pico.Tests.ConnectionEnds;

/// <summary>A client resets its connection while one hop still holds some of its bytes.</summary>
public sealed class ClientResetTests : IAsyncLifetime
{
    private const int Message = 10_000;

    private static readonly int Window = TunnelOptions.Default.InitialWindow;

    private readonly TestClock _clock = new();
    private TunnelPair _tunnel = null!;
    private TunnelStream _toService = null!;
    private TunnelStream _service = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    // The service's window is full, so the client's message has to wait.
    public async ValueTask InitializeAsync()
    {
        _tunnel = await TunnelPair.CreateAsync();
        (_toService, _service) = await _tunnel.OpenAsync(Stop);
        await _toService.WriteAsync(new byte[Window], Stop);
    }

    public ValueTask DisposeAsync() => _tunnel.DisposeAsync();

    [Fact]
    public async Task Service_ThatReadsInTime_GetsTheMessage_AndThenTheReset()
    {
        var (client, pair, splice) = await SendAsync();

        client.Abort(StreamError.ServiceReset);

        Assert.Equal(TimeSpan.FromSeconds(2), await _clock.WhenTimerAsync(typeof(EndPair)));
        await ExpectMessageAndResetAsync();
        Assert.Equal(StreamError.ServiceReset, await splice);
        Assert.True(pair.HasClientBroken);
    }

    [Fact]
    public async Task Write_ThatFindsTheClientsSocketReset_DoesNotDiscardItsMessage()
    {
        using var sockets = await SocketPair.ConnectAsync();
        await using var connection = new DirectConnection(sockets.Near);
        await sockets.Peer.SendAsync(new byte[Message], Stop);
        await Eventually.TrueAsync(() => sockets.Near.Available == Message);
        sockets.Peer.Close(timeout: 0);
        await Eventually.TrueAsync(() => TcpState.IsOver(sockets.Near));
        var splice = StreamSplice.RunAsync(new(new SocketClient(connection, sockets.Near, PacedClock.Shared), _toService, _clock), Stop);

        await _service.WriteAsync("another row"u8.ToArray(), Stop);

        await _clock.WhenTimerAsync(typeof(EndPair));
        await ExpectMessageAndResetAsync();
        Assert.Equal(StreamError.ServiceReset, await splice);
    }

    // A socket's watch needs up to 7 s to find a reset behind a backlog, so the hops must add nothing to that.
    [Theory]
    [InlineData(0, 2)]
    [InlineData(1.5, 0.5)]
    [InlineData(3.5, 0)]
    public async Task Service_ThatDoesNotRead_IsResetOnceTheMessageHasWaitedTwoSeconds(double secondsBefore, double secondsAfter)
    {
        var (client, _, splice) = await SendAsync();
        _clock.Advance(TimeSpan.FromSeconds(secondsBefore));

        client.Abort(StreamError.ServiceReset);

        if (secondsAfter > 0)
            Assert.Equal(TimeSpan.FromSeconds(secondsAfter), await _clock.ElapseAsync(typeof(EndPair)));
        await Eventually.TrueAsync(() => splice.IsCompleted && _service.Error == StreamError.ServiceReset);
    }

    [Fact]
    public async Task Service_ThatReadsAgainAfterAPause_GetsTheFullTwoSeconds()
    {
        var (client, fromClient) = await _tunnel.OpenAsync(Stop);
        await client.WriteAsync(new byte[Message], Stop);
        fromClient.Input.AdvanceTo((await fromClient.Input.ReadAtLeastAsync(Message, Stop)).Buffer.Start);
        var service = new PausedService();
        var pair = new EndPair(fromClient, service, _clock);
        var splice = StreamSplice.RunAsync(pair, Stop);
        _clock.Advance(TimeSpan.FromSeconds(1.5));
        await client.WriteAsync(new byte[Message], Stop);
        client.Abort(StreamError.ServiceReset);
        await _clock.WhenTimerAsync(typeof(EndPair));

        service.TakeOneWrite();

        await Eventually.TrueAsync(() => pair.Bytes.There == Message);
        Assert.Equal(TimeSpan.FromSeconds(0.5), await _clock.ElapseAsync(typeof(EndPair)));
        Assert.Equal(TimeSpan.FromSeconds(1.5), await _clock.ElapseAsync(typeof(EndPair)));
        Assert.Equal(StreamError.ServiceReset, await splice);
    }

    [Theory]
    [InlineData(StreamError.Cancelled)]
    [InlineData(StreamError.AccessWithdrawn)]
    [InlineData(StreamError.CustomerSuspended)]
    public async Task Withdrawal_ByAnEarlierHop_WaitsForNothing(StreamError code)
    {
        var (client, _, splice) = await SendAsync();

        client.Abort(code);

        await Eventually.TrueAsync(() => splice.IsCompleted && _service.Error == code);
    }

    // That is how an agent ends a stream whose access has expired.
    [Fact]
    public async Task Abort_ByThisHop_WaitsForNothing()
    {
        var (_, pair, splice) = await SendAsync();

        pair.Client.Abort(StreamError.ServiceReset);

        await Eventually.TrueAsync(() => splice.IsCompleted && _service.Error == StreamError.ServiceReset);
    }

    [Fact]
    public async Task Withdrawal_DuringTheWait_EndsIt()
    {
        var (client, pair, splice) = await SendAsync();
        client.Abort(StreamError.ServiceReset);
        await _clock.WhenTimerAsync(typeof(EndPair));

        pair.Service.Abort(StreamError.Cancelled);

        await Eventually.TrueAsync(() => splice.IsCompleted && _service.Error == StreamError.Cancelled);
    }

    // The message arrives first, so the pump is blocked by the time that it returns.
    private async Task<(TunnelStream Client, EndPair Pair, Task<StreamError> Splice)> SendAsync()
    {
        var (client, fromClient) = await _tunnel.OpenAsync(Stop);
        await client.WriteAsync(new byte[Message], Stop);
        fromClient.Input.AdvanceTo((await fromClient.Input.ReadAtLeastAsync(Message, Stop)).Buffer.Start);
        var pair = new EndPair(fromClient, _toService, _clock);
        return (client, pair, StreamSplice.RunAsync(pair, Stop));
    }

    private async Task ExpectMessageAndResetAsync()
    {
        await _service.AsStream().ReadExactlyAsync(new byte[Window + Message], Stop);
        await Assert.ThrowsAsync<StreamException>(async () => await _service.Input.ReadAsync(Stop));
    }

    private sealed class PausedService : PipeEnd
    {
        private readonly Channel<bool> _turns = Channel.CreateUnbounded<bool>();

        public override PipeReader Input { get; } = PipeReader.Create(ReadOnlySequence<byte>.Empty);

        public void TakeOneWrite() => _turns.Writer.TryWrite(true);

        public override async ValueTask WriteAsync(ReadOnlySequence<byte> data) => await _turns.Reader.ReadAsync();

        public override void CompleteOutput() => throw new InvalidOperationException("The client has not closed in order.");

        public override void Abort(StreamError error) => _turns.Writer.TryComplete();
    }
}
