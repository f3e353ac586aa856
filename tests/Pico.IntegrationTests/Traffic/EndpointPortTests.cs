using System.Net.WebSockets;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Peers;

namespace Pico.IntegrationTests.Traffic;

/// <summary>Real clients at ports that lead to one endpoint.</summary>
public sealed class EndpointPortTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Timeout = 180_000)]
    public async Task Psql_ReachesPostgreSql_AndIsRefusedWhileTheAgentIsAway()
    {
        await using var postgres = await PostgresService.StartAsync();
        using var folder = new TempFolder();
        var (port, endpoint) = (Ports.Free(), $"acme-db/tcp://127.0.0.1:{postgres.Port}");
        await using var pico = await Deployment.StartAsync(
            endpoint, ["--proxy.ports-file", folder.Write("ports.yaml", $"acme-db: 127.0.0.1:{port}"), "--proxy.access-log.enabled", "--proxy.access-log.format", "json"]);
        var server = pico.Server.Process;

        Assert.Equal("42\n", (await QueryAsync()).Succeeded().Text);
        await server.WaitUntilAsync("the connection is in the access log", () => server.Log.Contains("\"protocol\":\"TCP\"", StringComparison.Ordinal));
        Assert.Matches($@"acme-db +{port} +listening +tcp +[12] ", (await PicoProgram.RunAsync("status", "ports", "--server", pico.Server.Admin.ToString())).Succeeded().Text);

        var stopped = TimeProvider.System.GetTimestamp();
        pico.Agent.Process.Signal(15);
        await server.WaitUntilAsync("psql is refused", async _ => (await QueryAsync()).Error.Contains("Connection refused", StringComparison.Ordinal));
        TestContext.Current.TestOutputHelper!.WriteLine($"refused {TimeProvider.System.GetElapsedTime(stopped).TotalSeconds:0.0} s after SIGTERM");

        await using var again = await AgentProcess.StartAsync(pico.Server.Upstream, endpoint);
        Assert.Equal("42\n", (await QueryAsync()).Succeeded().Text);

        Task<CommandResult> QueryAsync() => Command.RunAsync(Tool.Psql, "-h", "127.0.0.1", "-p", $"{port}", "-U", "postgres", "-Atc", "select 42");
    }

    [Fact(Timeout = 180_000)]
    public async Task CurlWebSocketAndGrpc_WithAnyHost_ReachTheirService()
    {
        using var folder = new TempFolder();
        var tls = TestCertificate.WriteSelfSigned(folder, "localhost");
        await using var web = await WebService.StartAsync(app => app.UseWebSockets().Run(AnswerAsync));
        await using var grpc = await WebService.StartAsync(app => app.MapGrpcService<InteropService>(), HttpProtocols.Http2, services => services.AddGrpc());
        var (plain, secure, rpc) = (Ports.Free(), Ports.Free(), Ports.Free());
        await using var pico = await Deployment.StartAsync(
            $"web/127.0.0.1:{web.Port},rpc/h2c://127.0.0.1:{grpc.Port}",
            [
                "--proxy.tls.certificate-file", tls.Certificate, "--proxy.tls.key-file", tls.Key, "--proxy.trusted-proxies", "127.0.0.1",
                "--proxy.ports", $"web=localhost:{plain},web=127.0.0.1:{secure}?tls&proxy-protocol", "--proxy.ports", $"rpc=127.0.0.1:{rpc}",
            ]);

        foreach (var (version, name) in new[] { ("--http1.1", "HTTP/1.1"), ("--http2-prior-knowledge", "HTTP/2") })
        {
            string[] request = [version, "-H", "Host: rpc.example.com"];
            Assert.Equal("http rpc.example.com", (await Curl.RunAsync([.. request, $"http://localhost:{plain}/"])).Succeeded().Text);
            var response = (await Curl.RunAsync([.. request, "--haproxy-protocol", "--cacert", tls.Certificate, $"https://127.0.0.1:{secure}/"])).Succeeded();
            Assert.Equal("https rpc.example.com", response.Text);
            Assert.StartsWith(name, response.Heads, StringComparison.Ordinal);
        }

        using var socket = new ClientWebSocket();
        await socket.ConnectAsync(new($"ws://127.0.0.1:{plain}/pico/v1/forward"), Stop);
        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, "hello", Stop);
        Assert.Equal("got hello", socket.CloseStatusDescription);

        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{rpc}");
        Assert.Equal("hello", (await new Interop.InteropClient(channel).EchoAsync(new() { Value = "hello" }, cancellationToken: Stop)).Value);
    }

    private static async Task AnswerAsync(HttpContext context)
    {
        if (!context.WebSockets.IsWebSocketRequest)
        {
            await context.Response.WriteAsync($"{context.Request.Headers["X-Forwarded-Proto"]} {context.Request.Host}", context.RequestAborted);
            return;
        }

        using var socket = await context.WebSockets.AcceptWebSocketAsync();
        await socket.ReceiveAsync(Memory<byte>.Empty, context.RequestAborted);
        await socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, $"got {socket.CloseStatusDescription}", context.RequestAborted);
    }
}
