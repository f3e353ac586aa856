using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Tunnels.Http;

/// <summary>Odd clients on a real upstream port.</summary>
public sealed class DirectConnectionTests
{
    internal const string Upgrade = "GET /pico/v1/tunnel HTTP/1.1\r\nHost: pico\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
        + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: pico.v1\r\n\r\n";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 60_000)]
    public async Task Frame_InThePacketOfTheUpgrade_ReachesTheTunnel()
    {
        await using var server = await TestServer.StartAsync();
        using var client = await SendAsync(server, Upgrade + "\u0089\u0085\0\0\0\0ping\n");
        using var answer = new StreamReader(new NetworkStream(client), Encoding.Latin1);

        Assert.Equal("HTTP/1.1 101 Switching Protocols", await answer.ReadLineAsync(Cancel));
        while (await answer.ReadLineAsync(Cancel) is { Length: > 0 })
        {
        }

        Assert.Equal("\u008A\u0005ping", await answer.ReadLineAsync(Cancel));
    }

    [Fact(Timeout = 60_000)]
    public async Task Request_WithoutKeepAlive_GetsItsAnswerAndAnOrderlyClose()
    {
        await using var server = await TestServer.StartAsync();
        using var client = await SendAsync(server, "GET /pico/v1/tunnel HTTP/1.0\r\n\r\n");
        using var answer = new StreamReader(new NetworkStream(client));

        Assert.Contains("upgrade_required", await answer.ReadToEndAsync(Cancel), StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("")]
    [InlineData("GET / HT")]
    [InlineData("GET / HTTP/1.1\r\nHost: pico\r\n\r\n")]
    [InlineData("POST / HTTP/1.1\r\nHost: pico\r\nContent-Length: 9\r\n\r\nhalf")]
    [InlineData(Upgrade)]
    public async Task Clients_ThatResetAsHealthChecksDo_AreNoFaultOfTheServer(string sent)
    {
        using var log = new RecordingLogger();
        await using var server = await TestServer.StartAsync(loggers: log);
        var atStart = log.Messages.Length;
        for (var i = 0; i < 30; i++)
        {
            using var client = await SendAsync(server, sent);
            client.Close(timeout: 0);
        }

        await using (var agent = await TestAgent.ConnectAsync(server))
            Assert.Null(await agent.RegisterAsync("web", EndpointProtocol.Http));
        await server.Server.StopAsync(Cancel);

        // On a busy machine Kestrel warns that its heartbeat is late.
        Assert.DoesNotContain(log.Messages[atStart..], entry => entry.Level >= LogLevel.Warning && !entry.Message.Contains("heartbeat", StringComparison.Ordinal));
    }

    [Fact(Timeout = 120_000)]
    public async Task Upgrade_OverTlsThatEndsBeforeItsHello_IsNoFaultOfTheServer()
    {
        using var log = new RecordingLogger();
        using var folder = new TempFolder();
        using var certificate = TestCertificate.Create("pico");
        var files = certificate.WriteTo(folder);
        await using var server = await TestServer.StartAsync(o => (o.Upstream.Tls.CertificateFile, o.Upstream.Tls.KeyFile) = files, log);
        using var client = await SendAsync(server, "");
        await using var tls = new SslStream(new NetworkStream(client), false, (_, shown, _, _) => certificate.Equals(shown));
        await tls.AuthenticateAsClientAsync(new() { TargetHost = "pico" }, Cancel);
        using var answer = new StreamReader(tls, Encoding.Latin1);

        await tls.WriteAsync(Encoding.Latin1.GetBytes(Upgrade), Cancel);
        Assert.Equal("HTTP/1.1 101 Switching Protocols", await answer.ReadLineAsync(Cancel));
        client.Shutdown(SocketShutdown.Send);

        await log.WaitForAsync("was not admitted", TimeSpan.FromSeconds(60));
        Assert.DoesNotContain(log.Messages, entry => entry.Level >= LogLevel.Error);
    }

    private static async Task<Socket> SendAsync(TestServer server, string text)
    {
        var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(server.Server.UpstreamAddress, Cancel);
        await client.SendAsync(Encoding.Latin1.GetBytes(text), Cancel);
        return client;
    }
}
