using System.Net.Sockets;
using System.Text;
using Pico.Agent.ClientPorts;
using Pico.Agent.Net;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.ConnectionEnds;

/// <summary>Clients end while their service is sending. A send and a read then race for a reset's error, so each path gets many connections.</summary>
[Slow]
public sealed class EndDuringDownloadTests
{
    private const int Rounds = 400;
    private const string Upgrade = "GET / HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: job\r\n\r\n";

    /// <summary>The node answers this itself, and the connection stays on the general path.</summary>
    private const string ToGeneralPath = "OPTIONS / HTTP/1.1\r\nHost: localhost\r\nMax-Forwards: 0\r\n\r\n";

    private static readonly byte[] Download = new byte[128 * 1024];

    [Theory]
    [InlineData("forward", "")]
    [InlineData("plain", "")]
    [InlineData("tls", "")]
    [InlineData("plain", Upgrade)]
    [InlineData("tls", Upgrade)]
    [InlineData("plain", ToGeneralPath + Upgrade)]
    public async Task ResetsAndHalfCloses_ReachTheService_AsWhatTheyAre(string path, string requests)
    {
        HiddenResetTests.SkipOnOtherKernels();
        var random = TestSeed.CreateRandom();
        using var folder = new TempFolder();
        using var log = new RecordingLogger();
        using var certificate = TestCertificate.Create("localhost");
        var files = certificate.WriteTo(folder);
        await using var server = await TestServer.StartAsync(options =>
        {
            options.Proxy.Ports = [Port("job") with { Tls = path == "tls" }];
            if (path != "tls")
                return;
            options.Proxy.Tls.CertificateFile = files.Certificate;
            options.Proxy.Tls.KeyFile = files.Key;
        });
        var isHttp = requests.Length > 0;
        await using var agent = await TestAgent.ConnectAsync(server);
        Assert.Null(await agent.RegisterAsync("job", isHttp ? EndpointProtocol.Http : EndpointProtocol.Tcp));
        var forwarding = new PortForwarderOptions { EndpointId = "job", Server = new($"ws://{server.Server.ProxyAddress}"), GracePeriod = TimeSpan.Zero };
        await using var forwarder = path == "forward" ? new PortForwarder(forwarding, log, PacedClock.Shared) : null;
        using var stop = new CancellationTokenSource();
        var running = forwarder?.RunAsync(stop.Token) ?? Task.CompletedTask;
        var port = forwarder?.LocalAddress.Port ?? (await server.PortAsync("job")).Port;
        var received = new byte[300_000];

        for (var round = 0; round < Rounds; round++)
        {
            await using var tcp = await ConnectAsync(port);
            await using Stream client = path == "tls" ? await TlsClient.AuthenticateAsync(tcp, "localhost", new() { Insecure = true }, Stop) : tcp;
            await client.WriteAsync(Encoding.ASCII.GetBytes(requests), Stop);
            var serving = ServeAsync((await agent.Handler.Opened.Reader.ReadAsync(Stop)).Stream, isHttp);
            await client.ReadExactlyAsync(received.AsMemory(0, random.Next(60_000, received.Length)), Stop);
            var isOrderly = round % 4 == 0;
            if (isOrderly)
                tcp.Socket.Shutdown(SocketShutdown.Send);
            else
                tcp.Socket.Close(timeout: 0);

            Assert.Equal(isOrderly, await serving);
        }

        await stop.CancelAsync();
        await running;
    }

    /// <summary>Sends until the client's direction ends. Returns true if that end was orderly.</summary>
    private static async Task<bool> ServeAsync(TunnelStream stream, bool isHttp)
    {
        await using var owned = stream;
        if (isHttp)
        {
            stream.Input.AdvanceTo((await stream.Input.ReadAsync(Stop)).Buffer.End);
            await stream.WriteAsync("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: job\r\n\r\n"u8.ToArray(), Stop);
        }

        var sending = Task.Run(SendAsync, Stop);
        var failure = await Record.ExceptionAsync(() => stream.AsStream().CopyToAsync(Stream.Null, Stop));
        stream.Abort(StreamError.Cancelled);
        await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return failure is null;

        async Task SendAsync()
        {
            while (true)
                await stream.WriteAsync(Download, Stop);
        }
    }
}
