using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp;

/// <summary>What TCP clients do: reset, probe, insist on ALPN.</summary>
public sealed class TcpClientTests
{
    [Theory(Timeout = 120_000)]
    [InlineData("port", true, "client_gone")]
    [InlineData("passthrough", true, "client_gone")]
    [InlineData("forward", true, "client_gone")]
    [InlineData("port", false, "upstream_reset")]
    [InlineData("passthrough", false, "upstream_reset")]
    [InlineData("forward", false, "upstream_reset")]
    public async Task Reset_IsLoggedForTheEndThatSentIt(string entrance, bool isOfClient, string error)
    {
        using var folder = new TempFolder();
        await using var server = await TestServer.StartAsync(o =>
        {
            (o.Proxy.Ports, o.Proxy.TlsPassthroughBindAddress) = ([Port("db")], "127.0.0.1:0");
            (o.Proxy.AccessLog.IsEnabled, o.Proxy.AccessLog.Output) = (true, folder.Write("access.log", ""));
        });
        await using var agent = await TestAgent.ConnectAsync(server);
        Assert.Null(await agent.RegisterAsync("db"));
        await using var forward = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward");
        var open = new StreamOpen { EndpointId = "db", Protocol = EndpointProtocol.Tcp };
        await using var stream = entrance == "forward" ? await forward.Tunnel.OpenAsync(open, Stop) : null;
        var port = entrance == "port" ? (await server.PortAsync("db")).Port : server.Server.TlsPassthroughAddress.Port;
        await using var tcp = stream is null ? await ConnectAsync(port) : null;
        await using var tls = entrance == "passthrough" ? new SslStream(tcp!) : null;
        var handshake = Record.ExceptionAsync(() => tls?.AuthenticateAsClientAsync("db.example.com") ?? Task.CompletedTask);
        var (service, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        await server.PortsAsync();

        if (isOfClient)
        {
            stream?.Abort(StreamError.ServiceReset); // as forward reports the reset of its own client
            tcp?.Socket.Close(timeout: 0);
        }
        else
        {
            service.Abort(StreamError.ServiceReset);
        }

        var entry = "";
        await Eventually.TrueAsync(async () => (entry = await File.ReadAllTextAsync(folder.File("access.log"), Stop)).EndsWith('\n'));
        Assert.Contains(error, entry, StringComparison.Ordinal);
        await handshake;
    }

    [Theory(Timeout = 120_000)]
    [InlineData("postgresql", "postgresql")]
    [InlineData("mqtt+postgresql", "postgresql")]
    [InlineData("postgresql", "")]
    public async Task Port_WithAlpn_SelectsWhatTheClientOffers(string setting, string offered)
    {
        using var folder = new TempFolder();
        using var certificate = TestCertificate.Create("localhost");
        await using var server = await TestServer.StartAsync(o =>
        {
            (o.Proxy.Tls.CertificateFile, o.Proxy.Tls.KeyFile) = certificate.WriteTo(folder);
            o.Proxy.Ports = [Port("db") with { Tls = true, Alpn = setting }];
        });
        await using var agent = await server.ServeTcpAsync("db");
        await using var tls = new SslStream(await ConnectAsync((await server.PortAsync("db")).Port), false, (_, shown, _, _) => certificate.Equals(shown));

        await tls.AuthenticateAsClientAsync(new() { TargetHost = "localhost", ApplicationProtocols = offered == "" ? null : [new(offered)] }, Stop);

        Assert.Equal(offered, tls.NegotiatedApplicationProtocol.ToString());
        await tls.ExpectAsync("db");
    }

    [Theory(Timeout = 120_000)]
    [InlineData("J\0\0\0\n8.4.0\0", "", "MySQL")]
    [InlineData("J\0\0\0\n8.4.0\0", "login", null)]
    [InlineData("RFB 003.008\n", "", "VNC")]
    [InlineData("RFB 003.008\n", "RFB 003.008\n", null)]
    [InlineData("SSH-2.0-OpenSSH_9.2\r\n", "", null)]
    public async Task Clients_ThatLeaveMySqlOrVncWithoutAByte_AreWarnedAboutOnce(string greeting, string sent, string? service)
    {
        using var log = new RecordingLogger();
        await using var server = await TestServer.StartAsync(o => o.Proxy.Ports = [Port("db")], log);
        await using var agent = await TestAgent.ConnectAsync(server, serve: async stream =>
        {
            await stream.WriteAsync(Encoding.Latin1.GetBytes(greeting));
            await TestAgent.EchoAsync(stream);
        });
        Assert.Null(await agent.RegisterAsync("db"));
        var port = (await server.PortAsync("db")).Port;

        for (var i = 0; i < 10; i++)
        {
            await using var client = await ConnectAsync(port);
            await client.ExpectAsync(greeting);
            await client.WriteAsync(Encoding.ASCII.GetBytes(sent), Stop);
            client.Socket.Shutdown(SocketShutdown.Send);
            await client.CopyToAsync(Stream.Null, Stop);
        }

        await server.PortsAsync(page => page.Items is [{ Connections: 0 }]);
        var warnings = log.Messages.Where(m => m.Level == LogLevel.Warning && m.Message.Contains("without sending data", StringComparison.Ordinal)).ToArray();
        Assert.Equal(service is null ? 0 : 1, warnings.Length);
        Assert.All(warnings, m => Assert.Contains($"its service is {service}", m.Message, StringComparison.Ordinal));
    }

    [Fact(Timeout = 120_000)]
    public async Task Clients_ThatLeaveADestinationWithoutAByte_AreWarnedAboutOnlyIfThatOneIsMySql()
    {
        using var log = new RecordingLogger();
        await using var server = await TestServer.StartAsync(loggers: log);
        var greeting = "";
        await using var agent = await TestAgent.ConnectAsync(server, serve: async stream =>
        {
            await stream.WriteAsync(Encoding.Latin1.GetBytes(greeting));
            await TestAgent.EchoAsync(stream);
        });
        var proxy = new Registration { Id = 1, EndpointId = "net", Protocol = EndpointProtocol.Tcp, Reach = EndpointReach.Destinations };
        Assert.Null(await agent.Tunnel.RegisterAsync(proxy, Stop));
        await using var forward = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward");

        foreach (var destination in (string[])["db:3306", "ssh:22", "ssh:22", "ssh:22", "ssh:22", "db:3306", "db:3306"])
        {
            greeting = destination == "db:3306" ? "J\0\0\0\n8.4.0\0" : "SSH-2.0-OpenSSH_9.2\r\n";
            var open = new StreamOpen { EndpointId = "net", Protocol = EndpointProtocol.Tcp, Destination = destination };
            await using var stream = await forward.Tunnel.OpenAsync(open, Stop);
            stream.CompleteOutput();
            await stream.Input.CopyToAsync(Stream.Null, Stop);
        }

        await log.WaitForAsync("Clients are connecting to net/db:3306 and disconnecting without sending data", TimeSpan.FromSeconds(60));
        Assert.Single(log.Messages, m => m.Message.Contains("without sending data", StringComparison.Ordinal));
    }
}
