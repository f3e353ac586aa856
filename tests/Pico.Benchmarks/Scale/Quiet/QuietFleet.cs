using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Scale.Fleet;
using Pico.Benchmarks.Scale.Processes;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Scale.Quiet;

/// <summary>What a quiet fleet costs in one second.</summary>
/// <param name="NodeMicroseconds">The node's CPU for each tunnel.</param>
/// <param name="Packets">The TCP segments of each tunnel, in both directions.</param>
/// <param name="NodeWakeUps">How often the node's threads woke.</param>
/// <param name="AgentWakeUps">How often the threads of one agent woke.</param>
internal sealed record QuietCost(double NodeMicroseconds, double Packets, double NodeWakeUps, double AgentWakeUps);

/// <summary>
/// One node and its agents, all of one build. Each agent is the shipped program, with two <c>wss://</c> tunnels, an HTTP endpoint and a TCP endpoint.
/// Agents in a shared process would hide their wake-ups, and could not be those of another build.
/// </summary>
internal sealed partial class QuietFleet(ScaleContext context, int tunnels) : IAsyncDisposable
{
    /// <summary>The idle sessions of each tunnel, while there is a pool.</summary>
    public const int SessionsPerTunnel = 3;

    /// <summary>Each tunnel gets one request in this time, while there are requests.</summary>
    public static readonly TimeSpan RequestInterval = TimeSpan.FromSeconds(10);

    private const int TunnelsPerAgent = 2;
    private const int FirstPort = 20_000;

    /// <summary>More handshakes at once would starve one another on a small machine.</summary>
    private const int StartedAtOnce = 20;

    private const int WatchedAgents = 20;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly List<BackgroundProcess> _agents = [];
    private PicoNode? _node;

    /// <summary>How many tunnels it has.</summary>
    public int Tunnels => tunnels;

    private PicoNode Node => _node ?? throw new InvalidOperationException("The fleet is not started.");

    private int Agents => tunnels / TunnelsPerAgent;

    /// <summary>Starts the node and the agents, and waits for all tunnels.</summary>
    public async Task StartAsync(int webPort, int databasePort, CancellationToken cancellation)
    {
        var ports = string.Join(',', Enumerable.Range(0, Agents).Select(agent => $"{AgentsVerb.DatabaseId(agent)}={AddressOf(agent)}"));
        _node = await PicoNode.StartAsync("server", context, NodePorts.Take(1)[0], ["--proxy.ports", ports], cancellation);
        foreach (var group in Enumerable.Range(0, Agents).Chunk(StartedAtOnce))
        {
            foreach (var agent in group)
            {
                var endpoints = $"{AgentsVerb.EndpointId(agent)}/127.0.0.1:{webPort},{AgentsVerb.DatabaseId(agent)}/tcp://127.0.0.1:{databasePort}";
                string[] arguments = ["agent", "--server", Node.TunnelUrl, "--endpoints", endpoints, .. context.Workspace.Credentials.AgentArguments];
                // Real agents have a machine each. Here a thousand of them would leave their node a thousandth of the cores.
                _agents.Add(BackgroundProcess.StartDaemon($"agent {agent}", ["nice", "-n", "19", context.Pico.Agent, .. arguments]));
            }

            // One group may lag, so that the next one starts while it connects.
            await Node.WaitForMetricAsync("pico_tunnels", _agents.Count - StartedAtOnce, Patience, cancellation);
        }

        await Node.WaitForMetricAsync("pico_tunnels", tunnels, Patience, cancellation);
    }

    /// <inheritdoc cref="KeyExchange.ReadAsync"/>
    public Task<string> ReadKeyExchangeAsync(CancellationToken cancellation) => KeyExchange.ReadAsync(Node.Ports.Upstream, cancellation);

    /// <summary>Opens the idle sessions. The caller closes them.</summary>
    public Task<FleetSession[]> OpenPoolAsync(CancellationToken cancellation) => FleetSession.OpenAsync(
        [.. Enumerable.Range(0, tunnels * SessionsPerTunnel).Select(session => AddressOf(session % Agents))], context.Time, cancellation);

    /// <summary>Uses each idle session once more, and closes it. Gives how many no longer worked.</summary>
    public async Task<int> ClosePoolAsync(FleetSession[] pool, CancellationToken cancellation)
    {
        var ended = await FleetSession.CountEndedAsync(pool, cancellation);
        context.Say($"{ended:N0} of {pool.Length:N0} idle sessions have ended.{(ended > 0 ? "\n" + Node.LastLines() : "")}");
        Array.ForEach(pool, session => session.Dispose());
        await Node.WaitForMetricAsync("pico_tunnels", tunnels, Patience, cancellation);
        return ended;
    }

    /// <summary>Sends small requests to the agents in turn, evenly, for <paramref name="duration"/>. Throws if one fails.</summary>
    public async Task RequestAsync(TimeSpan duration, CancellationToken cancellation)
    {
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = Patience };
        var url = new Uri($"http://127.0.0.1:{Node.Ports.Proxy}{Scenario.Small.Path}");
        var (start, pause) = (context.Time.GetTimestamp(), RequestInterval / tunnels);
        List<Task> requests = [];
        while (pause * requests.Count < duration)
        {
            if ((pause * requests.Count) - context.Time.GetElapsedTime(start) is { Ticks: > 0 } wait)
                await Task.Delay(wait, context.Time, cancellation);
            requests.Add(SendAsync(AgentsVerb.EndpointId(requests.Count % Agents)));
        }

        await Task.WhenAll(requests);

        async Task SendAsync(string endpoint)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, url) { Headers = { { RunningTarget.EndpointHeader, endpoint } } };
            using var answer = await client.SendAsync(request, cancellation);
            if (!answer.IsSuccessStatusCode)
                throw new BenchmarkException($"{endpoint} answers {(int)answer.StatusCode}: {await answer.Content.ReadAsStringAsync(cancellation)}");
        }
    }

    /// <summary>Waits for <paramref name="settling"/>, and then measures for <paramref name="duration"/>. Throws if the node has lost a tunnel.</summary>
    public async Task<QuietCost> MeasureAsync(TimeSpan settling, TimeSpan duration, CancellationToken cancellation)
    {
        await Task.Delay(settling, context.Time, cancellation);
        var segments = await ReadSegmentsAsync(cancellation);
        var start = context.Time.GetTimestamp();
        var (node, agents) = (new Activity(Node.ProcessId), _agents.Take(WatchedAgents).Select(agent => new Activity(agent.Id)).ToArray());

        await Task.Delay(duration, context.Time, cancellation);
        var (cpu, nodeWakeUps, agentWakeUps) = (node.CpuSince(), node.WakeUpsSince(), agents.Average(agent => agent.WakeUpsSince()));
        var seconds = context.Time.GetElapsedTime(start).TotalSeconds;
        var packets = await ReadSegmentsAsync(cancellation) - segments;
        var packetSeconds = context.Time.GetElapsedTime(start).TotalSeconds;

        if (await Node.ReadMetricAsync("pico_tunnels", cancellation) is var left && left != tunnels)
            throw new BenchmarkException($"The node has {left:N0} tunnels, not {tunnels:N0}.\n{Node.LastLines()}");
        return new(cpu.TotalMicroseconds / seconds / tunnels, packets / packetSeconds / tunnels, nodeWakeUps / seconds, agentWakeUps / seconds);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var agent in _agents)
        {
            await agent.KillAsync();
            await agent.DisposeAsync();
        }

        if (_node is not null)
            await _node.DisposeAsync();
    }

    [GeneratedRegex(@"\bsegs_(?:in|out):(\d+)")]
    private static partial Regex Segments();

    /// <summary>The address depends on this process, so runs do not collide.</summary>
    private IPEndPoint AddressOf(int agent) => new(new IPAddress([127, 110, (byte)(Environment.ProcessId % 256), 1]), FirstPort + agent);

    private async Task<long> ReadSegmentsAsync(CancellationToken cancellation)
    {
        var sockets = await Tool.Ss.RunAsync(["-tinH", "state", "established", $"src 127.0.0.1:{Node.Ports.Upstream}"], cancellation);
        return Segments().Matches(sockets.Text).Sum(match => long.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture));
    }
}
