using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.ClientPorts;
using Pico.Tests.Fixtures.Server;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp;

/// <summary>Clients that leave before their session begins, and sessions that end in order.</summary>
public sealed class SessionEndTests
{
    [Theory(Timeout = 120_000)]
    [InlineData("port")]
    [InlineData("passthrough")]
    [InlineData("forward")]
    public async Task Client_ThatResetsWhileItWaits_EndsTheOpenAtTheAgent(string entrance)
    {
        await using var server = await TestServer.StartAsync(o =>
            (o.Proxy.Ports, o.Proxy.TlsPassthroughBindAddress, o.Proxy.ConnectTimeout) = ([Port("db")], "127.0.0.1:0", TimeSpan.FromHours(1)));
        await using var agent = await TestAgent.ConnectAsync(server);
        agent.Handler.AutoAccept = false;
        Assert.Null(await agent.RegisterAsync("db"));
        var options = new PortForwarderOptions { EndpointId = "db", Server = new($"ws://{server.Server.ProxyAddress}") };
        options.ServerConnectTimeout = TimeSpan.FromHours(1);
        await using var forward = new PortForwarder(options, NullLoggerFactory.Instance, PacedClock.Shared);
        using var stop = new CancellationTokenSource();
        var running = forward.RunAsync(stop.Token);
        await using var client = await ConnectAsync(entrance switch
        {
            "port" => (await server.PortAsync("db")).Port,
            "forward" => forward.LocalAddress.Port,
            _ => server.Server.TlsPassthroughAddress.Port,
        });
        await using var tls = entrance == "passthrough" ? new SslStream(client) : null;
        var handshake = Record.ExceptionAsync(() => tls?.AuthenticateAsClientAsync("db.example.com") ?? Task.CompletedTask);
        var (offered, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);

        client.Socket.Close(timeout: 0);

        await Eventually.TrueAsync(() => offered.Error == StreamError.Cancelled);
        await handshake;
        await stop.CancelAsync();
        await running;
    }

    /// <summary>The watch has a read pending when the agent answers, which must cost the connection nothing.</summary>
    [Theory(Timeout = 120_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Client_ThatStaysWhileItWaits_IsServed(bool hasTls)
    {
        using var folder = new TempFolder();
        using var certificate = TestCertificate.Create("localhost");
        var clock = new TestClock(PacedClock.Shared.GetUtcNow());
        await using var server = await TestServer.StartAsync(
            o =>
            {
                (o.Proxy.Tls.CertificateFile, o.Proxy.Tls.KeyFile) = certificate.WriteTo(folder);
                o.Proxy.Ports = [Port("db") with { Tls = hasTls }];
            },
            time: clock);
        await using var agent = await TestAgent.ConnectAsync(server);
        agent.Handler.AutoAccept = false;
        Assert.Null(await agent.RegisterAsync("db"));
        await using var tcp = await ConnectAsync((await server.PortAsync("db")).Port);
        await using var tls = hasTls ? new SslStream(tcp, false, (_, shown, _, _) => certificate.Equals(shown)) : null;
        await (tls?.AuthenticateAsClientAsync("localhost") ?? Task.CompletedTask);
        var (offered, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        await clock.ElapseAsync(typeof(WaitingClient));

        offered.Accept();
        await offered.WriteAsync("hello"u8.ToArray(), Stop);
        _ = TestAgent.EchoAsync(offered);

        var client = (Stream?)tls ?? tcp;
        await client.ExpectAsync("hello");
        await client.EchoAsync();
    }

    [Fact(Timeout = 120_000)]
    public async Task Service_ThatResetsAfterItsClientsFarewell_IsNoErrorInTheAccessLog()
    {
        using var folder = new TempFolder();
        await using var server = await TestServer.StartAsync(o =>
            (o.Proxy.Ports, o.Proxy.AccessLog.IsEnabled, o.Proxy.AccessLog.Output) = ([Port("db")], true, folder.Write("access.log", "")));
        await using var agent = await TestAgent.ConnectAsync(server);
        Assert.Null(await agent.RegisterAsync("db"));
        await using var client = await ConnectAsync((await server.PortAsync("db")).Port);
        var (service, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        await service.WriteAsync("ready"u8.ToArray(), Stop);
        await client.ExpectAsync("ready");
        await client.WriteAsync("bye"u8.ToArray(), Stop);
        client.Socket.Shutdown(SocketShutdown.Send);
        await service.Input.CopyToAsync(Stream.Null, Stop);

        service.Abort(StreamError.ServiceReset);

        var entry = "";
        await Eventually.TrueAsync(async () => (entry = await File.ReadAllTextAsync(folder.File("access.log"), Stop)).EndsWith('\n'));
        Assert.DoesNotContain("error", entry, StringComparison.Ordinal);
        await Assert.ThrowsAsync<IOException>(() => client.ExpectAsync("x"));
    }

    /// <summary>The smaller transfer lies in the node's kernel, and the larger one partly in its stream.</summary>
    [Theory(Timeout = 120_000)]
    [InlineData(40_000, false)]
    [InlineData(40_000, true)]
    [InlineData(260_000, false)] // within its first window
    public async Task LoneNode_ThatStops_DeliversAFinishedTransferToASlowReader(int length, bool hasHalfClosed)
    {
        await using var server = await TestServer.StartAsync(o => (o.Proxy.Ports, o.GracePeriod) = ([Port("db")], TimeSpan.FromHours(1)));
        await using var agent = await TestAgent.ConnectAsync(server);
        Assert.Null(await agent.RegisterAsync("db"));
        var port = (await server.PortAsync("db")).Port;
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 };
        await client.ConnectAsync(IPAddress.Loopback, port, Stop);
        await using var stream = new NetworkStream(client);
        var service = await GreetAsync(agent, stream);
        if (hasHalfClosed)
            client.Shutdown(SocketShutdown.Send);
        await service.WriteAsync(new byte[length], Stop);
        service.CompleteOutput();
        await using var unfinished = await ConnectAsync(port);
        await GreetAsync(agent, unfinished);

        var stopping = server.Server.StopAsync(Stop);
        await Assert.ThrowsAsync<IOException>(() => unfinished.ExpectAsync("x"));

        Assert.Equal(length, await SocketPair.CountToEndAsync(client));
        await stopping;
    }

    /// <summary>With one of these lengths, the last bytes lie between TLS and the kernel.</summary>
    [Fact(Timeout = 120_000)]
    public async Task LoneNode_ThatStops_DeliversAFinishedTransferToASlowReaderWithTls()
    {
        using var folder = new TempFolder();
        using var certificate = TestCertificate.Create("localhost");
        await using var server = await TestServer.StartAsync(o =>
        {
            (o.Proxy.Tls.CertificateFile, o.Proxy.Tls.KeyFile) = certificate.WriteTo(folder);
            (o.Proxy.Ports, o.GracePeriod) = ([Port("db") with { Tls = true }], TimeSpan.FromHours(1));
        });
        await using var agent = await TestAgent.ConnectAsync(server);
        Assert.Null(await agent.RegisterAsync("db"));
        var port = (await server.PortAsync("db")).Port;
        List<(SslStream Client, int Length)> downloads = [];
        for (var length = 40_000; length <= 260_000; length += 20_000)
        {
            downloads.Add((await ConnectWithTlsAsync(), length));
            var service = await GreetAsync(agent, downloads[^1].Client);
            await service.WriteAsync(new byte[length], Stop);
            service.CompleteOutput();
        }

        await using var unfinished = await ConnectWithTlsAsync();
        await GreetAsync(agent, unfinished);
        var stopping = server.Server.StopAsync(Stop);
        await Assert.ThrowsAnyAsync<IOException>(() => unfinished.ExpectAsync("x"));

        foreach (var (client, length) in downloads)
        {
            await using (client)
                Assert.Equal(length, await client.ReadAtLeastAsync(new byte[length + 1], length + 1, throwOnEndOfStream: false, Stop));
        }

        await stopping;

        async Task<SslStream> ConnectWithTlsAsync()
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 };
            await socket.ConnectAsync(IPAddress.Loopback, port, Stop);
            var tls = new SslStream(new NetworkStream(socket, ownsSocket: true), leaveInnerStreamOpen: false, (_, shown, _, _) => certificate.Equals(shown));
            await tls.AuthenticateAsClientAsync(new() { TargetHost = "localhost" }, Stop);
            return tls;
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task LoneNode_ThatStops_WaitsForTheServiceOfAFinishedUpload()
    {
        await using var server = await TestServer.StartAsync(o => (o.Proxy.Ports, o.GracePeriod) = ([Port("db")], TimeSpan.FromHours(1)));
        await using var agent = await TestAgent.ConnectAsync(server);
        Assert.Null(await agent.RegisterAsync("db"));
        var port = (await server.PortAsync("db")).Port;
        await using var client = await ConnectAsync(port);
        var service = await GreetAsync(agent, client);
        await client.WriteAsync("dump"u8.ToArray(), Stop);
        client.Socket.Shutdown(SocketShutdown.Send);
        await Eventually.TrueAsync(() => service.IsInputClosed);
        await using var unfinished = await ConnectAsync(port);
        await GreetAsync(agent, unfinished);

        var stopping = server.Server.StopAsync(Stop);
        await Assert.ThrowsAsync<IOException>(() => unfinished.ExpectAsync("x"));

        await service.AsStream().ExpectAsync("dump");
        await service.WriteAsync("done"u8.ToArray(), Stop);
        service.CompleteOutput();
        await client.ExpectAsync("done");
        await stopping;
    }

    // Afterwards the node relays the connection, and has read all that the agent has sent before.
    private static async Task<TunnelStream> GreetAsync(TestAgent agent, Stream client)
    {
        var (service, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        await service.WriteAsync("hello"u8.ToArray(), Stop);
        await client.ExpectAsync("hello");
        return service;
    }
}
