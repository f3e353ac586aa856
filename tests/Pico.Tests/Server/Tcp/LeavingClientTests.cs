using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.ClientPorts;
using Pico.Core.Addresses;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp;

/// <summary>Clients that reset or close their connection while they wait for a distant agent, or for the end of an outage.</summary>
public sealed class LeavingClientTests : IAsyncDisposable
{
    /// <summary>The timer of a watch that has seen a FIN, and has taken it for a half-close.</summary>
    private static readonly TimerOwner PollAfterHalfClose = new(typeof(WaitingClient), "WatchAsync");

    private readonly TestClock _clock = new(PacedClock.Shared.GetUtcNow());
    private readonly Stack<Func<ValueTask>> _cleanups = [];

    public static MatrixTheoryData<string, string, string> Resets => new(["port", "TLS port", "forward"], ["", "half a job"], ["", "hello"]);

    /// <summary>Nothing watches the client yet, so the relay must find the reset, even if sending the greeting has consumed the error.</summary>
    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Resets))]
    public async Task Client_ThatResetsAfter20Milliseconds_IsNoOrderlyEndForTheService(string entrance, string sent, string greeting)
    {
        var (socket, client, service) = await ConnectToDistantAgentAsync(entrance);
        await client.WriteAsync(Encoding.ASCII.GetBytes(sent), Stop);
        _clock.Pass(TimeSpan.FromMilliseconds(20));

        socket.Close(timeout: 0);

        await Assert.ThrowsAsync<StreamException>(async () =>
        {
            service.Accept();
            await service.WriteAsync(Encoding.ASCII.GetBytes(greeting), Stop);
            await service.Input.CopyToAsync(Stream.Null, Stop);
        });
    }

    /// <summary>A device that takes one connection at a time must be free again when the client's next connection arrives.</summary>
    [Theory(Timeout = 120_000)]
    [InlineData("port")]
    [InlineData("TLS port")]
    [InlineData("forward")]
    public async Task Client_ThatResetsAfter50Milliseconds_EndsTheOpenAtTheAgentAtOnce(string entrance)
    {
        var (socket, _, service) = await ConnectToDistantAgentAsync(entrance);
        _clock.Pass(TimeSpan.FromMilliseconds(50));

        socket.Close(timeout: 0);

        await Eventually.TrueAsync(() => service.Error != StreamError.None);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("port", 0)]
    [InlineData("port", 400)]
    [InlineData("TLS port", 0)]
    [InlineData("TLS port", 400)]
    [InlineData("forward", 0)]
    [InlineData("forward", 400)]
    public async Task Client_ThatClosesEarly_GetsItsAnswer(string entrance, int milliseconds)
    {
        var (socket, client, service) = await ConnectToDistantAgentAsync(entrance);
        _clock.Pass(TimeSpan.FromMilliseconds(milliseconds));
        socket.Shutdown(SocketShutdown.Send);
        _clock.Pass(TimeSpan.FromMilliseconds(400 - milliseconds));
        await _clock.WhenTimerAsync(PollAfterHalfClose);
        _clock.Pass(TimeSpan.FromMilliseconds(300));

        service.Accept();
        await service.Input.CopyToAsync(Stream.Null, Stop);
        await service.WriteAsync("answer"u8.ToArray(), Stop);

        await client.ExpectAsync("answer");
    }

    [Theory(Timeout = 120_000)]
    [InlineData("port")]
    [InlineData("TLS port")]
    [InlineData("forward")]
    public async Task Client_ThatClosesAfter600Milliseconds_EndsTheOpenAtTheAgent(string entrance)
    {
        var (socket, _, service) = await ConnectToDistantAgentAsync(entrance);
        _clock.Pass(TimeSpan.FromMilliseconds(600));

        socket.Shutdown(SocketShutdown.Send);

        await Eventually.TrueAsync(() => service.Error != StreamError.None);
        Assert.Equal(StreamError.Cancelled, service.Error);
    }

    /// <summary>A server's ports lack their agents, and <c>forward</c> its server. One endpoint lets fewer clients wait, so there are two.</summary>
    [Theory(Timeout = 600_000)]
    [InlineData("port")]
    [InlineData("forward")]
    [Slow]
    public async Task Outage_With5000WaitingClients_ServesAllButThoseThatClosedLate(string entrance)
    {
        using var reserved = Reserve(out var proxyPort);
        var server = entrance == "port" ? await StartServerAsync(o => o.Proxy.Ports = [Port("db1"), Port("db2")]) : null;
        int[] ports = server is null
            ? StartForwarder(proxyPort, "db1", "db2")
            : [(await server.PortAsync("db1")).Port, (await server.PortAsync("db2")).Port];
        var staying = await ConnectManyAsync();
        var closingAtOnce = await ConnectManyAsync();
        var closingEarly = await ConnectManyAsync();
        var closingLate = await ConnectManyAsync();
        await _clock.WhenTimerAsync(typeof(WaitingClient), count: 5_000);

        Close(closingAtOnce);
        _clock.Advance(TimeSpan.FromMilliseconds(400));
        Close(closingEarly);
        await _clock.WhenTimerAsync(PollAfterHalfClose, count: closingAtOnce.Count + closingEarly.Count);
        _clock.Advance(TimeSpan.FromMilliseconds(200));
        Close(closingLate);
        foreach (var client in closingLate)
            await Assert.ThrowsAnyAsync<IOException>(() => client.ExpectAsync("db"));

        server ??= await StartServerAsync(o => o.Proxy.BindAddress = $"127.0.0.1:{proxyPort}");
        Own(await server.ServeTcpAsync("db1"));
        Own(await server.ServeTcpAsync("db2"));

        await _clock.RunUntilAsync(Task.WhenAll(staying.Concat(closingAtOnce).Concat(closingEarly).Select(client => client.ExpectAsync("db"))));

        async Task<List<NetworkStream>> ConnectManyAsync()
        {
            List<NetworkStream> clients = [];
            while (clients.Count < 1_250)
                clients.Add(Own(await ConnectAsync(ports[clients.Count % ports.Length])));
            return clients;
        }

        static void Close(List<NetworkStream> clients) => clients.ForEach(static client => client.Socket.Shutdown(SocketShutdown.Send));
    }

    public async ValueTask DisposeAsync() => await _clock.RunUntilAsync(CleanUpAsync(), speed: 10);

    private async Task CleanUpAsync()
    {
        while (_cleanups.TryPop(out var cleanup))
            await cleanup();
    }

    /// <summary>Returns a client that has just begun to wait, and the stream that the agent has not accepted yet.</summary>
    private async Task<(Socket Socket, Stream Client, TunnelStream Service)> ConnectToDistantAgentAsync(string entrance)
    {
        using var folder = new TempFolder();
        using var certificate = TestCertificate.Create("localhost");
        var hasTls = entrance == "TLS port";
        var server = await StartServerAsync(o =>
        {
            if (hasTls)
                (o.Proxy.Tls.CertificateFile, o.Proxy.Tls.KeyFile) = certificate.WriteTo(folder);
            o.Proxy.Ports = [Port("db") with { Tls = hasTls }];
        });
        var agent = Own(await TestAgent.ConnectAsync(server));
        agent.Handler.AutoAccept = false;
        Assert.Null(await agent.RegisterAsync("db"));
        var port = entrance == "forward" ? StartForwarder(server.Server.ProxyAddress.Port, "db")[0] : (await server.PortAsync("db")).Port;
        var tcp = Own(await ConnectAsync(port));
        var tls = hasTls ? Own(new SslStream(tcp, leaveInnerStreamOpen: true, (_, shown, _, _) => certificate.Equals(shown))) : null;
        await (tls?.AuthenticateAsClientAsync("localhost") ?? Task.CompletedTask);
        var (offered, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        await _clock.WhenTimerAsync(typeof(WaitingClient));
        return (tcp.Socket, (Stream?)tls ?? tcp, offered);
    }

    private async Task<TestServer> StartServerAsync(Action<ServerOptions> configure) => Own(await TestServer.StartAsync(configure, time: _clock));

    /// <summary>Returns the local port of each endpoint. With a probe address, the forwarder is a sidecar, whose clients wait for a server.</summary>
    private int[] StartForwarder(int serverPort, params string[] endpoints)
    {
        var options = new PortForwarderOptions
        {
            Ports = [.. endpoints.Select(endpoint => new ForwardedPort(new IPEndPoint(IPAddress.Loopback, 0), endpoint))],
            Server = new($"ws://127.0.0.1:{serverPort}"),
            ProbeAddress = "127.0.0.1:0",
        };
        var forwarder = Own(new PortForwarder(options, NullLoggerFactory.Instance, _clock));
        var stop = new CancellationTokenSource();
        var running = forwarder.RunAsync(stop.Token);
        _cleanups.Push(async () =>
        {
            await stop.CancelAsync();
            await running;
            stop.Dispose();
        });
        return [.. forwarder.LocalAddresses.Select(address => address.Port)];
    }

    private T Own<T>(T resource)
        where T : IAsyncDisposable
    {
        _cleanups.Push(resource.DisposeAsync);
        return resource;
    }
}
