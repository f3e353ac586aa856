using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Agent.Serving;
using Pico.Agent.Sockets;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Agent.Sockets;

/// <summary>A real socket pair, a real tunnel in memory, and the pump between them.</summary>
public sealed class BytePumpTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly ForwardingStatistics _statistics = new();

    private static CancellationToken Soon =>
        CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken, new CancellationTokenSource(Patience, PacedClock.Shared).Token).Token;

    [Fact]
    public async Task HalfClose_OfTheClient_ReachesTheService_WhichStillAnswers()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (client, service, pump) = await StartAsync(pair);

        await client.WriteAsync("question"u8.ToArray(), Soon);
        client.CompleteOutput();
        Assert.Equal("question", await ReadToEndAsync(service));
        await service.SendAsync("answer"u8.ToArray(), SocketFlags.None, Soon);
        service.Shutdown(SocketShutdown.Send);
        using var reader = new StreamReader(client.AsStream());

        Assert.Equal("answer", await reader.ReadToEndAsync(Soon));
        Assert.Null(await pump.WaitAsync(Soon));
    }

    [Fact]
    public async Task HalfClose_OfTheService_ReachesTheClient_WhichStillSends()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (client, service, pump) = await StartAsync(pair);

        await service.SendAsync("greeting"u8.ToArray(), SocketFlags.None, Soon);
        service.Shutdown(SocketShutdown.Send);
        var greeting = await client.Input.ReadAtLeastAsync(8, Soon);
        client.Input.AdvanceTo(greeting.Buffer.End);
        Assert.True((await client.Input.ReadAsync(Soon)).IsCompleted);
        await client.WriteAsync("more"u8.ToArray(), Soon);
        client.CompleteOutput();

        Assert.Equal("more", await ReadToEndAsync(service));
        Assert.Null(await pump.WaitAsync(Soon));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task EndOfAServiceThatTakesRequests_TellsWhatWasDelivered_AndNothingMoreIs(bool isReset)
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (client, service, pump) = await StartAsync(pair, new DeliveredBytes(PacedClock.Shared));
        await client.WriteAsync("first"u8.ToArray(), Soon);
        await service.ReceiveAsync(new byte[5], SocketFlags.None, Soon);

        if (isReset)
        {
            service.LingerState = new LingerOption(true, 0);
            service.Close();
            await Assert.ThrowsAsync<StreamException>(async () => await client.Input.ReadAsync(Soon));
        }
        else
        {
            service.Shutdown(SocketShutdown.Send);
            Assert.True((await client.Input.ReadAsync(Soon)).IsCompleted);
            await client.WriteAsync("second"u8.ToArray(), Soon);
            client.CompleteOutput();
            Assert.Equal("", await ReadToEndAsync(service));
        }

        Assert.Equal(5, client.Delivered);
        Assert.Equal(isReset, await pump.WaitAsync(Soon) is not null);
    }

    /// <summary>The kernel sends no acknowledgement at once on a connection where the answer brings it.</summary>
    [Fact]
    public async Task Reset_BehindARequestThatTheServiceTook_TellsThatItWasDelivered()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (client, service, pump) = await StartAsync(pair, new DeliveredBytes(PacedClock.Shared));
        var bytes = new byte[5];
        for (var i = 0; i < 10; i++)
        {
            await client.WriteAsync("hello"u8.ToArray(), Soon);
            await service.ReceiveAsync(bytes, SocketFlags.None, Soon);
            await service.SendAsync(bytes, SocketFlags.None, Soon);
            var answer = await client.Input.ReadAtLeastAsync(5, Soon);
            client.Input.AdvanceTo(answer.Buffer.End);
        }

        await client.WriteAsync("order"u8.ToArray(), Soon);
        await service.ReceiveAsync(bytes, SocketFlags.None, Soon);
        service.LingerState = new LingerOption(true, 0);
        service.Close();

        Assert.NotNull(await pump.WaitAsync(Soon));
        await Assert.ThrowsAsync<StreamException>(async () => await client.Input.ReadAsync(Soon));
        Assert.Equal(client.Written, client.Delivered);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task End_ReceivedAfterASendHasFailed_IsKnownForWhatItWas(bool isReset)
    {
        using var near = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var service = await ConnectAsync(near);
        using var connection = new SocketConnection(near);
        if (isReset)
            service.LingerState = new LingerOption(true, 0);
        service.Close();
        if (!isReset)
            await connection.SendAsync(new("crossing"u8.ToArray()));
        await Eventually.TrueAsync(() => TcpState.IsOver(near));

        await Assert.ThrowsAsync<SocketException>(async () => await connection.SendAsync(new("late"u8.ToArray())));

        Assert.Equal(0, await connection.ReceiveAsync(new byte[1]));
        Assert.Equal(isReset, await connection.FindBreakAsync(PacedClock.Shared) is not null);
    }

    [Theory]
    [InlineData(SocketError.ConnectionReset, true)]
    [InlineData(SocketError.TimedOut, true)]
    [InlineData(SocketError.HostUnreachable, true)]
    [InlineData(SocketError.NetworkUnreachable, true)]
    [InlineData(SocketError.Shutdown, false)]
    public async Task FailureOfASend_IsABreak_UnlessTheServiceHadEnded(SocketError error, bool isBreak)
    {
        using var connection = new FailingConnection(error);

        await Assert.ThrowsAsync<SocketException>(async () => await connection.SendAsync(new("lost"u8.ToArray())));

        Assert.Equal(isBreak, await connection.FindBreakAsync(PacedClock.Shared) is not null);
    }

    [Fact]
    public async Task Reset_ThatASendNoticesFirst_StillResetsTheStream()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (client, stream) = await pair.OpenAsync(Soon);
        using var connection = new FailingConnection(SocketError.ConnectionReset);
        await Assert.ThrowsAsync<SocketException>(async () => await connection.SendAsync(new("lost"u8.ToArray())));
        var pump = new SocketSplicer(new ReceiveBuffers(1024 * 1024), PacedClock.Shared, _statistics);

        var outcome = await pump.RunAsync(stream, connection, new DeliveredBytes(PacedClock.Shared)).WaitAsync(Soon);

        Assert.IsType<SocketException>(outcome.Failure?.InnerException);
        await Assert.ThrowsAsync<StreamException>(async () => await client.Input.ReadAsync(Soon));
    }

    [Fact]
    public async Task HalfClosedConnection_IsNotOver_AndHasNotTakenWhatThePeerHasNoRoomFor()
    {
        using var near = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { SendBufferSize = 400_000 };
        using var peer = await ConnectAsync(near, receiveBuffer: 4096);
        await near.SendAsync(new byte[100_000], SocketFlags.None, Soon);
        near.Shutdown(SocketShutdown.Send);

        Assert.False(TcpState.IsOver(near));
        Assert.False(TcpState.HasTakenAll(near));

        Assert.Equal(100_000, (await ReadToEndAsync(peer)).Length);
        await Eventually.TrueAsync(() => TcpState.HasTakenAll(near));
        Assert.False(TcpState.IsOver(near));
        near.Dispose();
        Assert.True(TcpState.IsOver(near));
    }

    [Fact]
    public async Task Reset_ByTheService_ResetsTheStream()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (client, service, pump) = await StartAsync(pair);

        service.LingerState = new LingerOption(true, 0);
        service.Close();

        var broken = await Assert.ThrowsAsync<StreamException>(async () => await client.Input.ReadAsync(Soon));
        Assert.Equal(StreamError.ServiceReset, broken.Error);
        Assert.NotNull(await pump.WaitAsync(Soon));
    }

    [Fact]
    public async Task Client_ThatTakesNothingOfWhatABrokenServiceSaid_IsResetInTime()
    {
        var time = new TestClock();
        await using var pair = await TunnelPair.CreateAsync();
        using var near = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { SendBufferSize = 4096 };
        using var client = await ConnectAsync(near, receiveBuffer: 4096);
        var (service, stream) = await pair.OpenAsync(Soon);
        var pump = new SocketSplicer(new ReceiveBuffers(1024 * 1024), time, _statistics, servesClients: true)
            .RunAsync(stream, new SocketConnection(near));

        await service.WriteAsync(new byte[200_000], Soon);
        service.Abort(StreamError.ServiceReset);

        // The pump asks the kernel after each pause. The client's kernel takes a little more at first, which begins the 30 s anew.
        await Eventually.TrueAsync(() =>
        {
            if (time.Timers.Count > 0)
                time.Advance(TimeSpan.FromSeconds(31));
            return pump.IsCompleted;
        });
        await pump;
        var broken = await Assert.ThrowsAsync<SocketException>(() => ReadToEndAsync(client));
        Assert.Equal(SocketError.ConnectionReset, broken.SocketErrorCode);
    }

    [Fact]
    public async Task Reset_ByTheClient_ResetsTheConnection()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (client, service, pump) = await StartAsync(pair);

        client.Abort(StreamError.Cancelled);

        var broken = await Assert.ThrowsAsync<SocketException>(async () => await service.ReceiveAsync(new byte[1], SocketFlags.None, Soon));
        Assert.Equal(SocketError.ConnectionReset, broken.SocketErrorCode);
        await pump.WaitAsync(Soon);
    }

    [Fact]
    public async Task EarlyAnswer_OfAServiceThatStopsReading_ComesWhole()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (client, service, _) = await StartAsync(pair);
        var answer = new byte[100_000];
        Random.Shared.NextBytes(answer);

        // It answers, ends its side, and closes without having read what the client goes on sending.
        await service.SendAsync(answer, SocketFlags.None, Soon);
        service.Shutdown(SocketShutdown.Send);
        var writing = WriteUntilRefusedAsync(client);
        var received = new MemoryStream();
        await client.Input.AsStream(leaveOpen: true).CopyToAsync(received, Soon);
        service.Close();

        Assert.Equal(answer, received.ToArray());
        client.Abort(StreamError.Cancelled);
        await writing.WaitAsync(Soon);
    }

    [Fact]
    public async Task LargeTransfers_BothWaysAtOnce_ArriveIntact()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (client, service, pump) = await StartAsync(pair);
        var echo = TestService.EchoAsync(service);
        var sent = new byte[8 * 1024 * 1024];
        Random.Shared.NextBytes(sent);

        var writing = Task.Run(async () =>
        {
            for (var i = 0; i < sent.Length; i += 100_000)
                await client.WriteAsync(sent.AsMemory(i, Math.Min(100_000, sent.Length - i)), Soon);
            client.CompleteOutput();
        }, Soon);
        var received = new MemoryStream();
        await client.Input.AsStream(leaveOpen: true).CopyToAsync(received, Soon);
        await writing;
        await echo;
        // Until here it is needed: a socket that is collected resets its connection, also what it sent and nobody has received yet.
        service.Dispose();

        Assert.True(sent.AsSpan().SequenceEqual(received.ToArray()));
        Assert.Null(await pump.WaitAsync(Soon));
        Assert.Equal((sent.Length, sent.Length), (_statistics.ToService, _statistics.FromService));
    }

    [Fact]
    public void ReceiveSize_FollowsWhatReadsFill()
    {
        var size = new ReceiveSize();
        Assert.True(size.IsSmallest);
        size.Note(4 * 1024, 4 * 1024);
        Assert.Same(BlockPool.Medium, size.Pool);
        // A smaller block than was asked for, because the budget was used up, says nothing about the size.
        size.Note(4 * 1024, 4 * 1024);
        Assert.Same(BlockPool.Medium, size.Pool);
        size.Note(32 * 1024, 32 * 1024);
        size.Note(128 * 1024, 128 * 1024);
        Assert.Same(BlockPool.Large, size.Pool);
        size.Note(9 * 1024, 128 * 1024);
        Assert.Same(BlockPool.Large, size.Pool);
        size.Note(7 * 1024, 128 * 1024);
        Assert.Same(BlockPool.Medium, size.Pool);
        size.Note(1, 32 * 1024);
        Assert.True(size.IsSmallest);
    }

    [Fact]
    public void ReceiveBuffers_BeyondTheBudget_AreTheSmallest()
    {
        var buffers = new ReceiveBuffers(256 * 1024);
        var size = new ReceiveSize();
        size.Note(4 * 1024, 4 * 1024);
        size.Note(32 * 1024, 32 * 1024);

        // The largest take half of the budget at the most, the middle size all of it.
        var large = buffers.Rent(size);
        var mediums = Enumerable.Range(0, 4).Select(_ => buffers.Rent(size)).ToArray();
        var small = buffers.Rent(size);
        Assert.Equal(128 * 1024, large.Memory.Length);
        Assert.All(mediums, medium => Assert.Equal(32 * 1024, medium.Memory.Length));
        Assert.Equal(4 * 1024, small.Memory.Length);
        buffers.Return(small);
        foreach (var medium in mediums)
            buffers.Return(medium);
        buffers.Return(large);
        large = buffers.Rent(size);
        Assert.Equal(128 * 1024, large.Memory.Length);
        buffers.Return(large);
    }

    [Fact]
    public void ReceiveBuffers_GiveBlocksToWaitWith_ToSoManyConnectionsOnly()
    {
        var buffers = new ReceiveBuffers(0);
        var waiting = Enumerable.Range(0, 300).Select(_ => buffers.BeginWaiting()).ToArray();
        Assert.Equal(256, waiting.Count(block => block is not null));
        foreach (var block in waiting)
            buffers.EndWaiting(block);
        Assert.NotNull(buffers.BeginWaiting());
    }

    private static async Task WriteUntilRefusedAsync(TunnelStream client)
    {
        var part = new byte[64 * 1024];
        try
        {
            while (true)
                await client.WriteAsync(part, Soon);
        }
        catch (StreamException)
        {
            // As expected: nobody reads.
        }
    }

    private static async Task<string> ReadToEndAsync(Socket socket)
    {
        var text = new StringBuilder();
        var buffer = new byte[1024];
        while (await socket.ReceiveAsync(buffer, SocketFlags.None, Soon) is > 0 and var received)
            text.Append(Encoding.ASCII.GetString(buffer, 0, received));
        return text.ToString();
    }

    private async Task<(TunnelStream Client, Socket Service, Task<Exception?> Pump)> StartAsync(TunnelPair pair, DeliveredBytes? delivered = null)
    {
        var agentSide = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        var service = await ConnectAsync(agentSide);
        var (client, stream) = await pair.OpenAsync(Soon);
        var pump = new SocketSplicer(new ReceiveBuffers(1024 * 1024), PacedClock.Shared, _statistics);
        return (client, service, FailureAsync());

        async Task<Exception?> FailureAsync() => (await pump.RunAsync(stream, new SocketConnection(agentSide), delivered)).Failure;
    }

    private static async Task<Socket> ConnectAsync(Socket agentSide, int receiveBuffer = 64 * 1024)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Server.ReceiveBufferSize = receiveBuffer; // what it accepts has it too
        listener.Start();
        await agentSide.ConnectAsync(listener.LocalEndpoint, Soon);
        var service = await listener.AcceptSocketAsync(Soon);
        service.NoDelay = true;
        return service;
    }

    /// <summary>A connection whose sends fail, as the kernel says it once.</summary>
    private sealed class FailingConnection(SocketError error) : ServiceConnection(new Socket(SocketType.Stream, ProtocolType.Tcp))
    {
        public override ValueTask<int> ReceiveAsync(Memory<byte> buffer) => ValueTask.FromResult(0);

        public override ValueTask<int> TryReceiveAsync(Memory<byte> buffer) => ValueTask.FromResult(0);

        public override ValueTask CompleteSendAsync() => ValueTask.CompletedTask;

        public override bool TryGetTaken(out long bytes, out bool isFinal) => throw new NotSupportedException();

        public override void Dispose() => Socket.Dispose();

        protected override ValueTask<int> SendSomeAsync(ReadOnlySequence<byte> data) => ValueTask.FromException<int>(new SocketException((int)error));
    }
}
