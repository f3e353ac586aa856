using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Operation;

/// <summary>A sidecar has no CPU limit, so it sees all cores of its machine. The runtime is told that there are 64.</summary>
public sealed class LargeMachineTests
{
    private const string SocketThreads = "DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT";

    [Theory(Timeout = 180_000)]
    [InlineData(false, null, 4)]
    [InlineData(true, null, 4)]
    [InlineData(false, "6", 6)]
    public async Task Agent_HasFewSocketThreads_UnlessTheOperatorSetsThem_AndNoHugePages(bool isPico, string? setThreads, int expected)
    {
        await using var service = await WebService.StartAsync(_ => { });
        await using var server = await ServerProcess.StartAsync();
        string[] program = !isPico && PicoProgram.NativeAgent is { } native ? [native] : [.. PicoProgram.Pico];
        string[] threads = setThreads is null ? ["--unset", SocketThreads] : [$"{SocketThreads}={setThreads}"];
        string[] arguments = ["agent", $"web/{service.Port}", "--server", server.Upstream.GetLeftPart(UriPartial.Authority)];

        await using var agent = BackgroundProcess.Start("env", [.. threads, "DOTNET_PROCESSOR_COUNT=64", .. program, .. arguments]);

        await agent.WaitForLogAsync("Registered");
        Assert.Equal(expected, CountSocketThreads(agent));
        Assert.Contains("THP_enabled:\t0", await File.ReadAllLinesAsync($"/proc/{agent.Id}/status", TestContext.Current.CancellationToken));
    }

    private static int CountSocketThreads(BackgroundProcess process) => Directory.GetDirectories($"/proc/{process.Id}/task").Count(static task =>
    {
        try
        {
            return File.ReadAllText($"{task}/comm").StartsWith(".NET Sockets", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false; // a thread of the start has ended
        }
    });
}
