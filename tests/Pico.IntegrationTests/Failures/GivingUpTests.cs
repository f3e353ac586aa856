using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.MixedVersions;
using Pico.Tunnel.Relaying;

namespace Pico.IntegrationTests.Failures;

/// <summary>An HTTP/1.1 client's FIN. A service learns that its client has given up, and can still answer one that has half-closed with its request.</summary>
[Slow(OnlyWaits = true)]
public sealed class GivingUpTests(SharedServer shared, ITestOutputHelper output)
{
    /// <summary>Without the FIN, a service learns of it after a minute at the earliest.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory(Timeout = 900_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Client_ThatGivesUp_IsNoticedByItsService_AndItsPostIsNotRepeated(bool isAgentReleased)
    {
        var programs = isAgentReleased ? await ReleasedPrograms.GetAsync() : Surroundings.Here;
        using var folder = new TempFolder();
        var certificate = TestCertificate.WriteSelfSigned(folder, "pico.example");
        var (noticed, posts) = (new ConcurrentDictionary<string, TaskCompletionSource<long>>(), new ConcurrentQueue<string>());
        await using var http1 = await WebService.StartAsync(Map);
        await using var http2 = await WebService.StartAsync(Map, HttpProtocols.Http2);
        await using var cluster = await ClusterProcesses.StartAsync(
            [.. Enumerable.Range(1, 3).Select(n => Surroundings.Here with { Host = $"127.0.0.{n}" })],
            options: ["--proxy.tls.certificate-file", certificate.Certificate, "--proxy.tls.key-file", certificate.Key]);
        var endpoints = $"web/http://127.0.0.1:{http1.Port},rpc/h2c://127.0.0.1:{http2.Port}";
        await using var agent = AgentProcess.Launch(cluster.Nodes[0].Upstream, endpoints, programs, "--connections", "1");
        foreach (var (node, endpoint) in cluster.Nodes.Take(2).SelectMany(node => new[] { (node, "web"), (node, "rpc") }))
            await node.Process.WaitUntilAsync("it serves", async _ => (await Curl.RunAsync(Request(node, endpoint, "/"))).Status == 200, BackgroundProcess.StartPatience);

        // The first request leaves an idle stream, whose loss is what makes a node repeat. One to rpc also hands the connection to Kestrel.
        await Task.WhenAll(
            from node in cluster.Nodes.Take(2)
            from way in new[] { (First: "web", Then: "web"), (First: "rpc", Then: "web"), (First: "rpc", Then: "rpc") }
            select GiveUpAsync(node, way.First, way.Then));

        Assert.Equal(6, posts.Count);

        async Task GiveUpAsync(ServerProcess node, string first, string then)
        {
            var name = $"{(node == cluster.Nodes[0] ? "direct" : "relayed")}-{first}-{then}";
            var told = noticed.GetOrAdd(name, new TaskCompletionSource<long>());
            string[] requests = [.. Request(node, first, "/"), "--next", "--data", "job", .. Request(node, then, $"/work/{name}")];
            await using (var client = BackgroundProcess.Start(Tool.Curl.Require(), requests))
            {
                await client.WaitUntilAsync("the service has the request", () => posts.Contains(name));
                await Task.Delay(WaitingClient.HalfCloseTime * 2, TimeProvider.System, Stop); // an earlier FIN would count as a half-close
                Assert.False(told.Task.IsCompleted || client.HasExited);
            }

            var gaveUpAt = TimeProvider.System.GetTimestamp();
            var delay = TimeProvider.System.GetElapsedTime(gaveUpAt, await told.Task.WaitAsync(Patience, TimeProvider.System, Stop));
            output.WriteLine($"{name}: noticed {delay.TotalMilliseconds:0} ms after curl was seen to end");
        }

        void Map(WebApplication app)
        {
            app.MapGet("/", () => "ok");
            app.MapPost("/work/{name}", async (HttpContext context, string name) =>
            {
                posts.Enqueue(name);
                await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, context.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                noticed[name].TrySetResult(TimeProvider.System.GetTimestamp());
            });
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task Client_ThatHalfClosesWithItsRequest_GetsThePromptAnswerOfNodeAndOfKestrel()
    {
        await using var node = await NodeService.StartAsync("slow.js");
        await using var kestrel = await WebService.StartAsync(app => app.MapPost("/", async (HttpContext context) =>
        {
            await Task.Delay(TimeSpan.FromMilliseconds(20), TimeProvider.System, context.RequestAborted);
            context.Response.ContentLength = 4;
            await context.Response.WriteAsync("done");
        }));

        foreach (var port in new[] { node.Port, kestrel.Port })
        {
            await using var web = await shared.ExposeAsync(port);
            (await web.CurlAsync("/", "--data", "warm up")).Succeeded();
            foreach (var handOver in new[] { "", $"OPTIONS * HTTP/1.1\r\nHost: a\r\n{web.Header}\r\nMax-Forwards: 0\r\n\r\n" })
            {
                await using var client = await RawConnection.ConnectAsync(web.Proxy);
                await client.SendAsync($"{handOver}POST / HTTP/1.1\r\nHost: a\r\n{web.Header}\r\nContent-Length: 3\r\n\r\njob");
                client.EndSending();

                Assert.EndsWith("\r\n\r\ndone", await client.ReadToEndAsync(), StringComparison.Ordinal);
            }
        }
    }

    private static string[] Request(ServerProcess node, string endpoint, string path) =>
        ["--insecure", "--http1.1", "--noproxy", "*", "--header", $"x-pico-endpoint: {endpoint}", $"https://{node.Proxy.Authority}{path}"];
}
