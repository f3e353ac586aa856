using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>One of two replicas fails just before some requests. The service closes each connection, so each request needs a new stream.</summary>
[Slow(OnlyWaits = true)]
public sealed class LostReplicaTests(ITestOutputHelper output)
{
    private const string CutOff = "cut off", Frozen = "frozen", Killed = "killed", Draining = "draining";
    private const string Safe = "GET /safe";
    private const int Sigterm = 15, Sigcont = 18;

    private static readonly string[] Kinds = [Safe, "GET /query?code=", "PUT /put", "DELETE /delete", "POST /post"];

    private readonly ConcurrentQueue<string> _arrived = new();

    public static MatrixTheoryData<string, bool> Faults { get; } = new([CutOff, Frozen, Killed, Draining], [false, true]);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 240_000)]
    [MemberData(nameof(Faults))]
    public async Task Requests_JustAfterTheFault_AreAllAnswered_AndOnlySafeOnesArriveTwice(string fault, bool isRelayed)
    {
        await using var cluster = await ClusterProcesses.StartAsync();
        await using var first = await StartServiceAsync("lost");
        await using var second = await StartServiceAsync("well");
        await using var line = new TcpRelay(cluster.Nodes[0].Upstream.Port);
        await using var lost = await AgentProcess.StartAsync(line.Url, $"web/{first.Port}", "--connections", "1");
        await using var well = await AgentProcess.StartAsync(cluster.Nodes[0].Upstream, $"web/{second.Port}", "--connections", "1");
        await ServerProcess.WaitUntilKnownAsync(cluster.Nodes, "web");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };
        http.BaseAddress = cluster.Nodes[isRelayed ? 1 : 0].Proxy;
        await WaitUntilUsedAsync();

        await BreakAsync(fault, lost.Process, line);
        await BurstAsync(http);

        if (fault is CutOff or Frozen)
        {
            line.Release();
            lost.Process.Signal(Sigcont);
            await WaitUntilUsedAsync(); // it has then read all that waited for it
        }

        var repeated = _arrived.CountBy(static request => request).Where(static request => request.Value > 1).ToList();
        output.WriteLine($"{repeated.Count} requests arrived twice.");
        Assert.All(repeated, static request => Assert.True(request.Key.StartsWith(Safe, StringComparison.Ordinal) && request.Value == 2, $"{request}"));

        Task WaitUntilUsedAsync() => lost.Process.WaitUntilAsync("it gets requests", async _ => (await BurstAsync(http)).Contains("lost"));
    }

    private static async Task BreakAsync(string fault, BackgroundProcess agent, TcpRelay line)
    {
        if (fault == CutOff)
            line.Hold();
        else if (fault == Frozen)
            await agent.FreezeAsync();
        else if (fault == Killed)
            await agent.KillAsync();
        else
            agent.Signal(Sigterm);
    }

    // All at once, so that some choose each replica.
    private static Task<string[]> BurstAsync(HttpClient http) => Task.WhenAll(Enumerable.Range(0, 40).Select(async number =>
    {
        var kind = Kinds[number % Kinds.Length].Split(' ');
        using var request = new HttpRequestMessage(new(kind[0]), $"{kind[1]}{Guid.NewGuid()}");
        using var response = await http.SendAsync(request, Cancel);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Cancel);
    }));

    private Task<WebService> StartServiceAsync(string name) => WebService.StartAsync(app => app.Run(context =>
    {
        _arrived.Enqueue($"{context.Request.Method} {context.Request.Path}{context.Request.QueryString}");
        context.Response.Headers.Connection = "close";
        return context.Response.WriteAsync(name, context.RequestAborted);
    }));
}
