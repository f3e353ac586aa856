using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>Ordinary clients beside crowds, at a server with a memory limit of 128 MiB.</summary>
[Collection(nameof(Alone))]
public sealed class BusyServerTests : IAsyncDisposable
{
    private const string Visit = "GET / HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: web\r\n\r\n";

    private readonly DisposableStack _parts = new();
    private readonly ConcurrentDictionary<int, int> _runs = new();
    private ServerProcess _server = null!;
    private WebService _service = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 300_000)]
    public async Task Pool_AtAServerThatVisitorsKeepFull_LosesNoPost_AndNoneRunsTwice()
    {
        const int Posts = 10_000, VisitorsThatFit = 450;
        await StartAsync();
        using var pool = new HttpClient(new SocketsHttpHandler { UseProxy = false, PooledConnectionIdleTimeout = TimeSpan.FromSeconds(1) });
        pool.DefaultRequestHeaders.Add("x-pico-endpoint", "web");
        var first = await VisitAsync();
        for (var visitor = 0; visitor < 2 * VisitorsThatFit; visitor++)
            await VisitAsync();

        // For two seconds, a visitor counts as active. On a fast machine, all of them would still be that young.
        var leaving = first.ReadToEndAsync();
        await VisitUntilAsync(leaving);
        Assert.Equal("", await leaving);

        await VisitUntilAsync(Parallel.ForAsync(0, Posts, new ParallelOptions { MaxDegreeOfParallelism = 8, CancellationToken = Cancel }, PostAsync));

        Assert.Equal((Posts, 1), (_runs.Count, _runs.Values.Max()));

        async ValueTask PostAsync(int number, CancellationToken cancellationToken)
        {
            using var body = new StringContent("order");
            using var response = await pool.PostAsync($"{_server.Proxy}{number}", body, cancellationToken);
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        }
    }

    [Theory(Timeout = 180_000)]
    [InlineData("")]
    [InlineData("GET /pico/v1/tunnel HTTP/1.1\r\n")]
    public async Task Strangers_AtTheUpstreamPort_TakeNothingFromClientsOrAgents(string says)
    {
        await StartAsync();
        using var strangers = new Crowd();

        await strangers.AddAsync(_server.Upstream.Port, 900, says);

        for (var visitor = 0; visitor < 300; visitor++)
            await VisitAsync();
        await using var late = await AgentProcess.StartAsync(_server.Upstream, $"late/{_service.Port}");
        Assert.Contains("was reached by connections that show no credential", _server.Process.Log, StringComparison.Ordinal);
        Assert.DoesNotContain("proxy.max-connections was reached", _server.Process.Log, StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    public async Task SilentClients_BeyondWhatFits_LeaveRoomForABusyEndpoint()
    {
        await StartAsync();
        using var silent = new Crowd();
        await silent.AddAsync(_server.Proxy.Port, 700);
        await VisitAsync(); // it was behind them in the queue

        for (var upload = 0; upload < 40; upload++)
            Assert.StartsWith("HTTP/1.1 100", await BeginUploadAsync(), StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    public async Task UnfinishedHeads_AtTheAdminPort_EndNeitherTheServerNorProbesNorAWatch()
    {
        await StartAsync();
        await using var watch = await RawConnection.ConnectAsync(_server.Admin);
        await watch.SendAsync("GET /status/endpoints HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n");
        Assert.StartsWith("HTTP/1.1 200", await watch.ReadHeadAsync(), StringComparison.Ordinal);
        using var crowd = new Crowd();

        for (var wave = 0; wave < 10; wave++)
        {
            await crowd.AddAsync(_server.Admin.Port, 300, $"GET / HTTP/1.1\r\nHost: localhost\r\nx: {new string('a', 31_000)}");
            Assert.True(await Readiness.IsOkAsync(new(_server.Admin, "/ready"), Cancel));
        }

        await using var late = await AgentProcess.StartAsync(_server.Upstream, $"late/{_service.Port}");
        await watch.ReadToAsync("late");
    }

    public async ValueTask DisposeAsync()
    {
        await _parts.DisposeAsync();
        Assert.DoesNotContain(nameof(OutOfMemoryException), _server.Process.Log, StringComparison.Ordinal);
    }

    private async Task StartAsync()
    {
        var heap = new Surroundings { Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "6000000" } };
        _server = _parts.Add(ServerProcess.Launch(ServerAddresses.Free([]), heap, ["--cluster.bind-addr", ""]));
        _service = _parts.Add(await WebService.StartAsync(app =>
        {
            app.MapGet("/", () => "ok");
            app.MapPut("/", (HttpContext context) => context.Request.Body.CopyToAsync(Stream.Null));
            app.MapPost("/{number}", (int number) => _runs.AddOrUpdate(number, 1, static (_, runs) => runs + 1));
        }));
        await _server.WaitUntilReadyAsync();
        _parts.Add(await AgentProcess.StartAsync(_server.Upstream, $"web/{_service.Port}"));
    }

    private async Task<string> BeginUploadAsync()
    {
        var client = _parts.Add(await RawConnection.ConnectAsync(_server.Proxy));
        await client.SendAsync("PUT / HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: web\r\nContent-Length: 1\r\nExpect: 100-continue\r\n\r\n");
        return await client.ReadHeadAsync();
    }

    private async Task VisitUntilAsync(Task task)
    {
        while (!task.IsCompleted)
        {
            await VisitAsync();
            await Task.Delay(TimeSpan.FromMilliseconds(5), TimeProvider.System, Cancel);
        }

        await task;
    }

    private async Task<RawConnection> VisitAsync()
    {
        var visitor = _parts.Add(await RawConnection.ConnectAsync(_server.Proxy));
        await visitor.SendAsync(Visit);
        Assert.StartsWith("HTTP/1.1 200", await visitor.ReadHeadAsync(), StringComparison.Ordinal);
        await visitor.ReadChunkedAsync();
        return visitor;
    }
}
