using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Server.Relays;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp;

public sealed class RawDrainTests
{
    [Slow(OnlyWaits = true)]
    [Theory]
    [InlineData(0)] // it has the agent, and relays
    [InlineData(1)] // it has the client
    public async Task Drain_WithTcpConnections_ClosesTheIdleOneAndSparesTheOneThatAwaitsAnAnswer(int draining)
    {
        var cancellation = TestContext.Current.CancellationToken;
        await using var cluster = await TestCluster.StartAsync(2);
        var answer = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var agent = await TestAgent.ConnectAsync(cluster[0], serve: async stream =>
        {
            await answer.Task;
            await TestAgent.EchoAsync(stream);
        });
        Assert.Null(await agent.RegisterAsync("db"));
        await cluster.KnowAsync("db", 1);
        await using var client = await TestAgent.ConnectAsync(cluster[1].Server.ProxyAddress, path: "/pico/v1/forward");
        var open = new StreamOpen { EndpointId = "db", Protocol = EndpointProtocol.Tcp };
        await using var asking = await client.Tunnel.OpenAsync(open, cancellation);
        await using var idle = await client.Tunnel.OpenAsync(open, cancellation);
        await asking.WriteAsync(new byte[1], cancellation);
        await agent.Tunnel.DeregisterAsync(1, cancellation);

        var stopping = cluster[draining].Server.StopAsync(cancellation);
        await Assert.ThrowsAsync<StreamException>(async () => await idle.Input.ReadAsync(cancellation));

        answer.SetResult();
        Assert.Equal(1, (await asking.Input.ReadAsync(cancellation)).Buffer.Length);
        await stopping;
    }

    [Fact(Timeout = 120_000)]
    public async Task Drain_ConnectionBeginsLateAndStaysIdle_ClosesItToo()
    {
        var cancellation = TestContext.Current.CancellationToken;
        await using var server = await TestServer.StartAsync();
        await using var agent = await TestAgent.ConnectAsync(server);
        Assert.Null(await agent.RegisterAsync("db"));
        await using var client = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward");
        var open = new StreamOpen { EndpointId = "db", Protocol = EndpointProtocol.Tcp };
        await using var one = await client.Tunnel.OpenAsync(open, cancellation);
        await using var other = await client.Tunnel.OpenAsync(open, cancellation);
        var time = new TestClock();
        var (raw, finished) = (new RawConnections(time), new TaskCompletionSource());
        var closing = raw.CloseOneByOneAsync(TimeSpan.FromMinutes(1), finished.Task);

        var late = raw.SpliceAsync(new(one, other, time), RawKind.Tcp, cancellation);

        await time.RunUntilAsync(late, speed: 20);
        Assert.NotEqual(StreamError.None, await late);
        finished.SetResult();
        await closing;
    }

    [Fact(Timeout = 120_000)]
    public async Task Drain_AnswerStillInTheNodesSendBuffer_ArrivesWholeBeforeTheReset()
    {
        var answer = new string('a', 12_000);
        await using var cluster = await TestCluster.StartAsync(2, o => o.Proxy.Ports = [Port("db")]);
        await using var agent = await TestAgent.ConnectAsync(cluster[0]);
        Assert.Null(await agent.RegisterAsync("db"));
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 1024 };
        await cluster.KnowAsync("db", 1);
        await socket.ConnectAsync(IPAddress.Loopback, (await cluster[1].PortAsync("db")).Port, Stop);
        await using var client = new NetworkStream(socket);
        var (service, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        await service.WriteAsync(Encoding.ASCII.GetBytes(answer), Stop);

        var stopping = cluster[1].Server.StopAsync(TestContext.Current.CancellationToken);
        await Eventually.TrueAsync(() => service.Error != StreamError.None);

        await client.ExpectAsync(answer);
        await Assert.ThrowsAsync<IOException>(() => client.ExpectAsync("x"));
        await stopping;
    }

    [Theory(Timeout = 120_000)]
    [InlineData(EndpointProtocol.Tcp)]
    [InlineData(EndpointProtocol.Http)]
    public async Task LoneNode_ClientHasHalfClosedAndTheServiceIsSilent_StopsWithoutItsGracePeriod(EndpointProtocol protocol)
    {
        const string Upgrade = "Connection: Upgrade\r\nUpgrade: tcp\r\n\r\n";
        await using var server = await TestServer.StartAsync(o => (o.Proxy.Ports, o.GracePeriod) = ([Port("db")], TimeSpan.FromHours(1)));
        await using var agent = await TestAgent.ConnectAsync(server);
        Assert.Null(await agent.RegisterAsync("db", protocol));
        await using var client = await ConnectAsync((await server.PortAsync("db")).Port);
        await client.WriteAsync(Encoding.ASCII.GetBytes($"GET / HTTP/1.1\r\nHost: db\r\n{Upgrade}"), Stop);
        var (service, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        var asked = await service.Input.ReadAsync(Stop);
        service.Input.AdvanceTo(asked.Buffer.End);
        await service.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 101 Switching Protocols\r\n{Upgrade}"), Stop);
        await client.ExpectAsync("HTTP/1.1 101");
        client.Socket.Shutdown(SocketShutdown.Send);
        await service.Input.CopyToAsync(Stream.Null, Stop);

        var stopping = server.Server.StopAsync(TestContext.Current.CancellationToken);

        await Eventually.TrueAsync(() => stopping.IsCompleted);
        await Eventually.TrueAsync(() => service.Error != StreamError.None);
    }
}
