using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>HTTP/2 uploads that wait for their service compete for their connection's window and for the server's memory.</summary>
[Collection(nameof(Alone))]
public sealed class StalledUploadsTests
{
    private static readonly Surroundings HeapOf256MiB = new() { Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "10000000" } };

    [Fact(Timeout = 240_000)]
    public async Task Uploads_ThatMoveAndFillOverAThirdOfTheHeap_AllFinish()
    {
        const int Clients = 100;
        using var folder = new TempFolder();
        await using var service = await WebService.StartAsync(app => app.MapPost("/", (HttpContext context) => context.Request.Body.CopyToAsync(Stream.Null)));
        await using var server = ServerProcess.Launch(ServerAddresses.Free([]), HeapOf256MiB, ["--cluster.bind-addr", "", "--proxy.connect-timeout", "3m"]);
        await server.WaitUntilReadyAsync();
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"files/{service.Port}", "--max-bandwidth", "5MB/s");
        var file = folder.Write("upload", new string('x', 1_500_000));

        await using var clients = BackgroundProcess.Start(
            Tool.H2Load.Require(), [$"-c{Clients}", $"-n{Clients}", "-d", file, "-H", "x-pico-endpoint: files", $"{server.Proxy}"]);

        Assert.Equal(0, await clients.WaitForExitAsync(TimeSpan.FromMinutes(3)));
        Assert.Contains($"status codes: {Clients} 2xx", clients.Log, StringComparison.Ordinal);
    }

    [Fact(Timeout = 240_000)]
    public async Task Uploads_ThatWaitBehindHAProxy_FinishAndBlockNoOtherEndpoint()
    {
        const int Uploads = 6;
        using var arrivals = new SemaphoreSlim(0);
        var mayRead = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var service = await WebService.StartAsync(app =>
        {
            app.MapPost("/hooks", (HttpContext context) => context.Request.Body.CopyToAsync(Stream.Null));
            app.MapPost("/busy", async (HttpContext context) =>
            {
                arrivals.Release();
                await mayRead.Task;
                await context.Request.Body.CopyToAsync(Stream.Null);
            });
        });
        await using var server = await ServerProcess.StartAsync();
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"busy/{service.Port},hooks/{service.Port}");
        var idle = TimeSpan.FromMinutes(3);
        await using var gateway = await HAProxyService.StartAsync(server, idle, idle, "proto h2", lines: ["http-reuse always", "option forwardfor"]);
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = gateway.Proxy };
        var body = new byte[20_000_000]; // more than the connection's window
        var uploads = new List<Task>();

        while (uploads.Count < Uploads)
        {
            uploads.Add(PostAsync("busy"));
            await arrivals.WaitAsync(TestContext.Current.CancellationToken);
            await PostAsync("hooks");
        }

        mayRead.SetResult();
        await Task.WhenAll(uploads);

        async Task PostAsync(string endpoint)
        {
            using var content = new ByteArrayContent(body) { Headers = { { "x-pico-endpoint", endpoint } } };
            using var response = await client.PostAsync(endpoint, content);
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        }
    }

    [Fact(Timeout = 240_000)]
    public async Task Server_WithMoreStalledUploadsThanFit_ResetsThemAndServesAnotherEndpoint()
    {
        const int Connections = 70, UploadsOfEach = 8;
        using var folder = new TempFolder();
        await using var service = await WebService.StartAsync(app =>
        {
            // Without a timer, the collector would close a connection whose input is full, because Kestrel holds it weakly.
            app.MapPost("/never", (HttpContext context) => Task.Delay(TimeSpan.FromHours(1), TimeProvider.System, context.RequestAborted));
            app.MapPost("/", () => "ok");
        });
        string[] options = ["--cluster.bind-addr", "", "--proxy.connect-timeout", "3m", "--proxy.access-log.enabled"];
        await using var server = ServerProcess.Launch(ServerAddresses.Free([]), HeapOf256MiB, options);
        await server.WaitUntilReadyAsync();
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"busy/{service.Port},hooks/{service.Port}");
        var file = folder.Write("upload", new string('x', 20_000_000));

        await using var clients = BackgroundProcess.Start(
            Tool.H2Load.Require(),
            [$"-c{Connections}", $"-m{UploadsOfEach}", $"-n{Connections * UploadsOfEach}", "-d", file, "-H", "x-pico-endpoint: busy", $"{server.Proxy}never"]);

        await server.Process.WaitUntilAsync(
            "half of the uploads are reset",
            _ => Task.FromResult(server.Process.Log.AsSpan().Count("upload_stalled") >= Connections * UploadsOfEach / 2),
            TimeSpan.FromMinutes(2));
        string[] post = ["--retry", "5", "--retry-all-errors", "--data", "hello", "-H", "x-pico-endpoint: hooks", $"{server.Proxy}"];
        Assert.EndsWith("ok", (await Curl.RunAsync(post)).Succeeded().Text, StringComparison.Ordinal);
        Assert.DoesNotContain(nameof(OutOfMemoryException), server.Process.Log, StringComparison.Ordinal);
    }
}
