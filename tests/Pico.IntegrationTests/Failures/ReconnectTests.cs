using System.Text.Json;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>The server goes away and comes back; the agents find it, each in its own time.</summary>
[Collection(nameof(Alone))]
public sealed class ReconnectTests(ITestOutputHelper output)
{
    private const int Agents = 500;

    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    [Fact(Timeout = 240_000)]
    public async Task Server_GoneForFiftyTries_IsServedAgain()
    {
        await using var nginx = await NginxService.StartAsync("location / { return 200 ok; }");
        await using var pico = await Deployment.StartAsync(
            $"web/http://127.0.0.1:{nginx.Port}", agent: ["--reconnect.min-delay", "50ms", "--reconnect.max-delay", "200ms", "--log.level", "debug"]);
        Assert.True(await IsServedAsync(pico));

        await pico.Server.Process.DisposeAsync();
        // Without the cap, a delay that doubles would need days for so many tries.
        await Eventually.TrueAsync("the agent has tried fifty times", Patience, () => pico.Agent.Process.Log.AsSpan().Count("retrying in") >= 50);
        await pico.Server.RestartAsync();
        var start = TimeProvider.System.GetTimestamp();

        await Eventually.TrueAsync("the agent is registered again", Patience, async _ => await IsServedAsync(pico));
        output.WriteLine($"Registered again after {TimeProvider.System.GetElapsedTime(start).TotalSeconds:F1} s.");
    }

    [Fact(Timeout = 300_000)]
    public async Task Server_GoneForFiveHundredAgents_TheyComeBackSpread()
    {
        // The delays begin when the tunnels end. On a busy machine a slow dial looks like silence, and a resume is then tried for minutes.
        await using var server = await ServerProcess.StartAsync("--upstream.resume-timeout", "0");
        using var stop = new CancellationTokenSource();
        var logs = Enumerable.Range(0, Agents).Select(_ => new ReconnectLog()).ToList();
        var agents = logs.Select((log, i) => new PicoAgent(Options(i, server.Upstream.Port), log, TimeProvider.System)).ToList();
        var running = agents.Select(agent => agent.RunAsync(stop.Token)).ToList();
        try
        {
            await Eventually.TrueAsync("all agents are registered", Patience, async _ => await CountUpstreamsAsync(server) == Agents);
            logs.ForEach(log => log.Delays.Clear());
            var start = TimeProvider.System.GetTimestamp();
            await server.Process.DisposeAsync();
            await Eventually.TrueAsync("every agent has chosen a delay", Patience, () => logs.TrueForAll(log => !log.Delays.IsEmpty));

            await server.RestartAsync();
            await Eventually.TrueAsync("all agents are registered again", Patience, async _ => await CountUpstreamsAsync(server) == Agents);

            var took = TimeProvider.System.GetElapsedTime(start);
            output.WriteLine($"All were back {took.TotalSeconds:F1} s after the kill.");
            // A busy machine bunches the arrivals, but not the chosen delays. Ten of those are expected in each tenth of a second.
            var delays = logs.ConvertAll(log => log.Delays.First());
            Assert.All(delays, delay => Assert.InRange(delay, 0, MaxDelay.TotalSeconds));
            Assert.All(delays.CountBy(delay => (int)(delay * 10)), tenth => Assert.InRange(tenth.Value, 0, Agents / 10));
            Assert.True(took > MaxDelay / 2, "The agents did not wait for their delays.");
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(running);
            foreach (var agent in agents)
                await agent.DisposeAsync();
        }
    }

    private static AgentOptions Options(int number, int port) => new()
    {
        Endpoints = [new() { Id = $"agent-{number}", Target = new ServiceTarget("127.0.0.1", 9) }],
        Servers = [new($"ws://127.0.0.1:{port}")],
        Connections = 1,
        ReconnectMinDelay = MaxDelay,
        ReconnectMaxDelay = MaxDelay,
        GracePeriod = TimeSpan.Zero,
    };

    private static async Task<bool> IsServedAsync(Deployment pico) =>
        (await Curl.RunAsync(["-H", "x-pico-endpoint: web", pico.Proxy.ToString()])).Text == "ok";

    private static async Task<int> CountUpstreamsAsync(ServerProcess server)
    {
        using var status = JsonDocument.Parse(await Fixtures.Readiness.GetAsync(new(server.Admin, "/status")));
        return status.RootElement.GetProperty("endpoints").GetArrayLength();
    }
}
