using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>Idle clients use up what a process has. What worked before goes on working.</summary>
public sealed class ExhaustionTests(ITestOutputHelper output)
{
    private const string Service = "client_header_timeout 5m; location / { return 200 ok; }";
    private const string Request = "GET / HTTP/1.1\r\nHost: web.localhost\r\n";
    private const string NoDescriptors = "near its limit of 512 file descriptors";

    private static readonly Surroundings FewDescriptors = new() { OpenFiles = 512 };

    [Theory(Timeout = 180_000)]
    [InlineData("descriptors")]
    [InlineData("memory")]
    public async Task Server_FullOfIdleClients_ServesKeptConnectionsAgentsAndTheAdminPort(string resource)
    {
        var isMemory = resource == "memory";
        var place = isMemory ? new() { Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "8000000" } } : FewDescriptors;
        await using var nginx = await NginxService.StartAsync(Service);
        await using var server = ServerProcess.Launch(ServerAddresses.Free([]), place, "--cluster.bind-addr", "127.0.0.1:0", "--proxy.request-head-timeout", "5m");
        await server.WaitUntilReadyAsync();
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"web/{nginx.Port}");
        await using var kept = await RawConnection.ConnectAsync(server.Proxy);
        await AskAsync(kept);

        using (var crowd = new Crowd())
        {
            for (var i = 0; i < (isMemory ? 100 : 12); i++)
            {
                await crowd.AddAsync(server.Proxy.Port, 50, isMemory ? Request : "");
                await AskAsync(kept);
            }

            await server.Process.WaitUntilAsync(
                "it is full", () => server.Process.Log.Contains(isMemory ? "memory limit of 170 MiB" : NoDescriptors, StringComparison.Ordinal));
            await using var late = await AgentProcess.StartAsync(server.Upstream, $"late/{nginx.Port}");
            Assert.Contains("\"late\"", (await Curl.RunAsync([$"{server.Admin}status"])).Text, StringComparison.Ordinal);
            await crowd.AddAsync(server.Admin.Port, 200);
            await using var later = await AgentProcess.StartAsync(server.Upstream, $"later/{nginx.Port}");
            await AskAsync(kept, times: 100);
        }

        await WaitForRoomAsync(server.Process, server.Proxy);
        if (!isMemory)
            await server.Process.WaitForLogAsync("Raise the limit: ulimit -n");
    }

    [Fact(Timeout = 180_000)]
    public async Task Agent_FullOfIdleClients_ServesKeptConnectionsRequestsAndItsOwnPort()
    {
        await using var nginx = await NginxService.StartAsync(Service);
        await using var server = await ServerProcess.StartAsync();
        await using var agent = AgentProcess.Launch(server.Upstream, $"web/{nginx.Port},raw/tcp://127.0.0.1:{nginx.Port}", FewDescriptors);
        await using var forward = await ForwardProcess.StartAsync(server.Proxy, "raw");
        var raw = new Uri($"http://127.0.0.1:{forward.Port}/");
        await agent.Process.WaitUntilAsync("it serves", _ => IsServedAsync(raw));
        await using var kept = await RawConnection.ConnectAsync(raw);
        await AskAsync(kept);

        using (var crowd = new Crowd())
        {
            await crowd.AddAsync(forward.Port, 600);
            await agent.Process.WaitUntilAsync("it is full", () => agent.Process.Log.Contains(NoDescriptors, StringComparison.Ordinal));
            await crowd.AddAsync(agent.Admin.Port, 500);

            await AskAsync(kept, times: 100);
            await agent.Process.WaitUntilAsync("its own port answers", token => Readiness.IsOkAsync(new(agent.Admin, "/health"), token));
            Assert.True(await IsServedAsync(server.Proxy));
        }

        await WaitForRoomAsync(agent.Process, raw);
    }

    private static async Task AskAsync(RawConnection connection, int times = 1)
    {
        for (var i = 0; i < times; i++)
        {
            await connection.SendAsync(Request + "\r\n");
            Assert.StartsWith("HTTP/1.1 200", await connection.ReadHeadAsync(), StringComparison.Ordinal);
            Assert.Equal("ok", await connection.ReadTextAsync(2));
        }
    }

    private static async Task<bool> IsServedAsync(Uri address) =>
        (await Command.RunAsync(Tool.Curl, "-s", "--noproxy", "*", "-H", "x-pico-endpoint: web", address.ToString())).Text == "ok";

    private async Task WaitForRoomAsync(BackgroundProcess process, Uri address)
    {
        var began = TimeProvider.System.GetTimestamp();
        await process.WaitUntilAsync("a new client is served", _ => IsServedAsync(address));
        output.WriteLine($"A new client was served {TimeProvider.System.GetElapsedTime(began).TotalSeconds:0.00} s after the others had left.");
    }
}
