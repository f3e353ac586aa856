using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>The agent gets little from the system that starts it.</summary>
public sealed class SmallMachineTests
{
    // What the runtime makes of a container with 32 MiB.
    private static readonly Surroundings SmallHeap = new() { Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "1800000" } };

    [Theory(Timeout = 180_000)]
    [InlineData("agent")]
    [InlineData("forward")]
    public async Task Program_WithAMemoryLimit_RefusesConnectionsBeyondIt_AndServesTheOpenOnes(string limited)
    {
        await using var nginx = await NginxService.StartAsync("client_header_timeout 5m; location / { return 200 ok; }");
        await using var server = await ServerProcess.StartAsync();
        await using var agent = AgentProcess.Launch(server.Upstream, $"raw/tcp://127.0.0.1:{nginx.Port}", limited == "agent" ? SmallHeap : Surroundings.Here);
        await agent.Process.WaitForLogAsync("Registered");
        await using var forward = await ForwardProcess.StartAsync(server.Proxy, "raw", limited == "forward" ? SmallHeap : Surroundings.Here);
        await using var kept = await RawConnection.ConnectAsync(new Uri($"http://127.0.0.1:{forward.Port}/"));
        await AskAsync(kept);

        using var crowd = new Crowd();
        await crowd.AddAsync(forward.Port, 400);

        await (limited == "agent" ? agent.Process : forward.Process).WaitForLogAsync("a heap of 24 MiB supports 384 connections");
        await AskAsync(kept);
    }

    // The runtime of the managed programs does not start without these streams.
    [NeedsRelease]
    [Theory(Timeout = 180_000)]
    [InlineData("<&- >&-")]
    [InlineData("<&- >&- 2>&-")]
    public async Task Agent_WithClosedStandardStreams_Runs(string closed)
    {
        var port = Ports.Free();
        string[] command = [.. PicoProgram.NativeAgent is { } native ? [native] : PicoProgram.Pico, "agent", "web/1", "--server", "ws://127.0.0.1:1"];

        await using var agent = BackgroundProcess.Start("sh", ["-c", $"exec \"$@\" {closed}", "sh", .. command, "--bind-addr", $"127.0.0.1:{port}"]);

        await agent.WaitUntilAsync("it answers", token => Readiness.IsOkAsync(new($"http://127.0.0.1:{port}/health"), token), BackgroundProcess.StartPatience);
    }

    private static async Task AskAsync(RawConnection connection)
    {
        await connection.SendAsync("GET / HTTP/1.1\r\nHost: web.localhost\r\n\r\n");
        Assert.StartsWith("HTTP/1.1 200", await connection.ReadHeadAsync(), StringComparison.Ordinal);
        Assert.Equal("ok", await connection.ReadTextAsync(2));
    }
}
