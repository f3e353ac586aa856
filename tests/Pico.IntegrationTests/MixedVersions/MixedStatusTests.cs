using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Page;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>The cluster's view while one node is still a released one, or does not answer.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedStatusTests
{
    [Fact(Timeout = 900_000)]
    public async Task Status_InAClusterWithAReleasedNode_ShowsWhatHappensThere()
    {
        var old = await ReleasedPrograms.GetAsync();
        var gossip = Ports.Free();
        string[] shared = ["--cluster.key", Convert.ToBase64String(RandomNumberGenerator.GetBytes(32))];
        await using var today = await ServerProcess.StartAsync([.. StatusPageTests.Options("today", gossip, gossip), .. shared]);
        await using var then = ServerProcess.Launch(ServerAddresses.Free([]), old, [.. StatusPageTests.Options("then", Ports.Free(), gossip), .. shared]);
        await then.WaitUntilReadyAsync();
        await using var agent = await AgentProcess.StartAsync(then.Upstream, "orders/9", "--name", "shop", "--connections", "1");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "x-pico-endpoint", "orders" } } };
        foreach (var response in await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => http.GetAsync(then.Proxy, TestContext.Current.CancellationToken))))
            response.Dispose();

        await ShowsAsync(today, "/status/endpoints?scope=cluster", "upstream_unreachable");
        await ShowsAsync(today, "/status/agents", "\"name\": \"shop\"(?s:.*)\"node\": \"then\"");
        await ShowsAsync(today, "/status/events", "Agent shop ");
        Assert.Contains("orders", (await PicoProgram.RunAsync("status", "--server", $"{then.Admin}")).Succeeded().Text, StringComparison.Ordinal);
        await agent.DisposeAsync();
        await ShowsAsync(today, "/status/endpoints?scope=cluster", "\"state\": \"offline\"");
        (await PicoProgram.RunAsync(old, "status", ["--server", today.Admin.GetLeftPart(UriPartial.Authority)])).Succeeded();

        await then.Process.FreezeAsync();
        await ShowsAsync(today, "/status?scope=cluster", "\"kind\": \"node\",\\s+\"name\": \"then\"");
    }

    private static Task ShowsAsync(ServerProcess server, string path, string pattern) =>
        server.Process.WaitUntilAsync($"{path} shows {pattern}", async _ => Regex.IsMatch(await Readiness.GetAsync(new(server.Admin, path)), pattern));
}
