using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Delivery;

/// <summary>curl and nc, directly and behind HAProxy, next to the rules that hold back a body or drop a request.</summary>
public sealed class RealClientTests(SharedServer shared)
{
    private const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory(Timeout = 120_000)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public async Task Upload_WithExpect_ArrivesWhole_WhetherOrNotTheServiceSendsContinue(bool isBalanced, bool sendsContinue)
    {
        var body = new string('x', 200_000);
        var received = new TaskCompletionSource<string>();
        await using var service = RawService.Start(async connection =>
        {
            await connection.ReadHeadAsync();
            await connection.SendAsync(sendsContinue ? "HTTP/1.1 100 Continue\r\n\r\n" : "");
            received.SetResult(await connection.ReadTextAsync(body.Length));
            await connection.SendAsync(Ok);
        });
        await using var web = await shared.ExposeAsync(service.Port);
        await using var balancer = isBalanced ? await HAProxyService.StartAsync(web.Server, Patience, Patience) : null;

        (await UploadAsync(web, balancer, body)).Succeeded();

        Assert.Equal(body, await received.Task);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Upload_ThatAServiceRefusesOnAConnectionThatItKeeps_GivesNoClientAnothersAnswer(bool isBalanced)
    {
        // As Netty does, it takes whatever follows a refusal for the next request.
        await using var service = RawService.Start(async connection =>
        {
            while (true)
            {
                var head = await connection.ReadHeadAsync();
                var status = head.Contains("100-continue", StringComparison.Ordinal) ? "413 Too Large" : "200 OK";
                await connection.SendAsync($"HTTP/1.1 {status}\r\nx-path: {head.Split(' ')[1]}\r\nContent-Length: 0\r\n\r\n");
            }
        });
        await using var web = await shared.ExposeAsync(service.Port);
        await using var balancer = isBalanced ? await HAProxyService.StartAsync(web.Server, Patience, Patience) : null;

        (await UploadAsync(web, balancer, web.Request("GET", "/embedded"))).Succeeded(413);

        foreach (var path in new[] { "/first", "/second" })
            Assert.Equal([path], (await Curl.RunAsync(["-H", web.Header, $"{new Uri(balancer?.Proxy ?? web.Proxy, path)}"])).Header("x-path"));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Post_WhoseSenderClosesAtOnce_ReachesADistantService(bool isBalanced)
    {
        var received = new TaskCompletionSource<string>();
        await using var service = RawService.Start(async connection =>
        {
            await connection.ReadHeadAsync();
            received.SetResult(await connection.ReadTextAsync(5));
        });
        var server = await shared.StartedAsync();
        var far = new DelayedPath(TimeSpan.FromMilliseconds(600), BitsPerSecond: 10_000_000);
        await using var line = new TcpRelay(IPEndPoint.Parse(server.Upstream.Authority)) { Path = far };
        var id = $"distant-{service.Port}";
        await using var agent = await AgentProcess.StartAsync(line.Url, $"{id}/http://127.0.0.1:{service.Port}");
        await using var balancer = isBalanced ? await HAProxyService.StartAsync(server, Patience, Patience) : null;
        var proxy = balancer?.Proxy ?? server.Proxy;
        var request = Encoding.ASCII.GetBytes($"POST / HTTP/1.1\r\nHost: {id}.localhost\r\nContent-Length: 5\r\n\r\nhello");

        await new Command(Tool.Nc, "-N", proxy.Host, $"{proxy.Port}") { Input = input => input.WriteAsync(request, Stop).AsTask() }.RunAsync(Stop);

        Assert.Equal("hello", await received.Task.WaitAsync(Patience, TimeProvider.System, Stop));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Put_WhileItsServiceRestarts_ArrivesOnlyIfItsClientStillWaits(bool isBalanced)
    {
        var port = Ports.Free();
        ConcurrentQueue<string> arrived = [];
        await using var web = await Deployment.StartAsync($"web/http://127.0.0.1:{port}", server: ["--proxy.restart-wait", "1m"]);
        await using var balancer = isBalanced ? await HAProxyService.StartAsync(web.Server, Patience, Patience, lines: "option abortonclose") : null;
        await using (await StartServiceAsync())
            (await PutAsync("/before", seconds: 60)).Succeeded();

        var patient = PutAsync("/patient", seconds: 60);
        Assert.Equal(0, (await PutAsync("/abandoned", seconds: 3)).Status);
        await Eventually.TrueAsync("only one request waits", Patience, async _ => await CountInFlightAsync(web.Server) == 1);
        await using var service = await StartServiceAsync();

        (await patient).Succeeded();
        Assert.Equal(["/before", "/patient"], arrived);

        Task<WebService> StartServiceAsync() =>
            WebService.StartAsync(app => app.MapPut("/{name}", (HttpRequest request) => arrived.Enqueue(request.Path)), port: port);

        Task<CurlResponse> PutAsync(string path, int seconds) =>
            Curl.RunAsync(["-H", "Host: web.localhost", "-X", "PUT", "-d", "x", "--max-time", $"{seconds}", $"{new Uri(balancer?.Proxy ?? web.Proxy, path)}"]);
    }

    private static async Task<double> CountInFlightAsync(ServerProcess server)
    {
        var lines = (await Curl.RunAsync([$"{new Uri(server.Admin, "/metrics")}"])).Text.Split('\n');
        return lines.Where(line => line.StartsWith("pico_requests_in_flight", StringComparison.Ordinal)).Sum(line => double.Parse(line.Split(' ')[1]));
    }

    private static async Task<CurlResponse> UploadAsync(ExposedService web, HAProxyService? balancer, string body)
    {
        using var folder = new TempFolder();
        return await Curl.RunAsync(["-H", web.Header, "-H", "Expect: 100-continue", "-T", folder.Write("upload", body), $"{balancer?.Proxy ?? web.Proxy}"]);
    }
}
