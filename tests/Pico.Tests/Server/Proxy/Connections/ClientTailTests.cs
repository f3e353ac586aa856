using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Node;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Connections;
using Pico.Server.Proxy.Forwarded;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Server.Proxy.Connections;

/// <summary>Both ends of a connection whose client takes nothing until it is told to.</summary>
public sealed class ClientTailTests : IAsyncLifetime
{
    private static readonly TimeSpan Step = TimeSpan.FromSeconds(1);

    private readonly TestClock _time = new();
    private readonly TcpClient _client = new() { ReceiveBufferSize = 8192 };
    private readonly MemoryConnection _connection = new();
    private Socket _server = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await _client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, Cancel);
        _server = await listener.AcceptSocketAsync(Cancel);
        _connection.Features.Set<IConnectionSocketFeature>(new SocketFeature(_server));
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        _server.Dispose();
        await _connection.DisposeAsync();
    }

    [Theory]
    [InlineData("GET / HTTP/1.1\r\n")]
    [InlineData("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")]
    public async Task Connection_ThatKestrelIsDoneWith_EndsThoughTheClientTakesNoMore(string start)
    {
        var http2 = new HandoverListener();
        var sniffer = new ConnectionSniffer(
            new NotForMe(), http2, new TrustedNetworks([]), new DroppedHeaders(_time, NullLogger<DroppedHeaders>.Instance), new ProxyOptions { IdleTimeout = TimeSpan.FromSeconds(5) }, _time,
            NullLogger<ConnectionSniffer>.Instance);
        var aborted = new TaskCompletionSource();
        await using var closed = _connection.ConnectionClosed.Register(aborted.SetResult);
        await _connection.SendAsync(start);

        var served = sniffer.OnConnectionAsync(_connection, _ => Task.CompletedTask);
        if (start.StartsWith("PRI", StringComparison.Ordinal))
            await (await http2.AcceptAsync(Cancel))!.DisposeAsync();
        await served;

        Assert.False(_connection.IsAborted);
        await _time.RunUntilAsync(aborted.Task, speed: 50);
    }

    [Fact]
    public async Task Connection_ThatHasEnded_IsLeftAlone()
    {
        _server.Dispose();

        await _time.RunUntilAsync(new ClientTail(_connection, TimeSpan.Zero, _time).WatchCloseAsync(), speed: 50);

        Assert.False(_connection.IsAborted);
    }

    [Fact]
    public async Task Tail_IsTakenWhenTheClientHasAllOfIt()
    {
        var sent = FillSocket();

        var taken = new ClientTail(_connection, TimeSpan.Zero, _time).TakenAsync();
        _time.Advance(Step);
        Assert.False(taken.IsCompleted);
        await _client.GetStream().ReadExactlyAsync(new byte[sent], Cancel);

        await _time.RunUntilAsync(taken, speed: 50);
    }

    [Fact(Timeout = 120_000)]
    public async Task BrokenResponse_OfTheLeanPath_IsResetWhenTheClientHasAllOfIt()
    {
        var sent = FillSocket();
        var service = new TaskCompletionSource<ServiceStream>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var harness = await Http1Harness.StartAsync(
            async stream =>
            {
                await stream.ReadHeadAsync();
                await stream.WriteAsync("HTTP/1.1 200 OK\r\n\r\nhalf");
                service.SetResult(stream);
            },
            new ProxyOptions { IdleTimeout = TimeSpan.Zero },
            _time);
        var client = harness.Connect();
        client.Features.Set(_connection.Features.Get<IConnectionSocketFeature>());
        await client.SendAsync("GET / HTTP/1.0\r\nHost: orders.test\r\n\r\n");
        await client.ReadToAsync("half");

        (await service.Task).Reset();

        Assert.Equal(Step, await _time.ElapseAsync(typeof(ClientTail)));
        await _time.WhenTimerAsync(typeof(ClientTail));
        Assert.False(client.IsAborted);
        await _client.GetStream().ReadExactlyAsync(new byte[sent], Cancel);
        await _time.RunUntilAsync(client.Served, speed: 50);
        Assert.True(client.IsAborted);
    }

    [Fact]
    public async Task HalfClosedClient_OfTheLeanPath_HasTimeAsLongAsItTakesSomething()
    {
        await using var harness = await Http1Harness.StartAsync(_ => "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", time: _time);
        var client = harness.Connect();
        client.Features.Set(_connection.Features.Get<IConnectionSocketFeature>());
        await client.SendAsync("GET / HTTP/1.1\r\nHost: orders.test\r\nConnection: close\r\n\r\n");
        client.EndSending();
        await client.Served;

        for (var i = 0; i < 3; i++)
        {
            await _server.SendAsync(new byte[1], Cancel);
            await Eventually.TrueAsync(() => TcpState.HasTakenAll(_server));
            Advance(20);
            Assert.False(client.IsAborted);
        }

        Advance(40);
        Assert.True(client.IsAborted);
    }

    private int FillSocket()
    {
        _server.Blocking = false;
        var (sent, error) = (0, SocketError.Success);
        while (error == SocketError.Success)
            sent += _server.Send(new byte[64 * 1024], 0, 64 * 1024, SocketFlags.None, out error);
        return sent;
    }

    private void Advance(int steps)
    {
        for (var i = 0; i < steps; i++)
            _time.Advance(Step);
    }

    private sealed class NotForMe : IHttp1Path
    {
        public Task<bool> ServeAsync(ConnectionContext connection) => Task.FromResult(false);
    }

    private sealed class SocketFeature(Socket socket) : IConnectionSocketFeature
    {
        public Socket Socket => socket;
    }
}
