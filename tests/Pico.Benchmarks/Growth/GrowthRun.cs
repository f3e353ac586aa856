using Pico.Benchmarks.Load;
using Pico.Benchmarks.Scale;
using Pico.Benchmarks.Scale.Processes;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Growth;

/// <summary>The microseconds of CPU for a small request, of Pico's server and of nginx, while so many endpoints and agents are there.</summary>
/// <remarks>The server's figure includes its watching of the tunnels, which takes <c>Watching</c> of a core whatever the <c>Rate</c> of requests.</remarks>
internal sealed record GrowthCost(int Endpoints, int Agents, double Server, double Nginx, double Rate, double Watching);

/// <summary>
/// The CPU of small requests at 64 connections while the number of endpoints, or of agents, grows. The server and nginx take turns.
/// nginx has a service for each endpoint that is asked, with TLS to it. A second nginx stands in the agents' place, and does not count.
/// </summary>
internal sealed class GrowthRun(ScaleContext context, int servicePort)
{
    private const int Connections = 64;
    private const int TunnelsPerAgent = 2;
    private const int WarmupRequests = 20_000;
    private const int WarmupRequestsPerEndpoint = 20;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>How long a round lasts.</summary>
    public int Seconds { get; } = context.Sizes == ScaleSizes.Quick ? 1 : 5;

    /// <summary>How many rounds each size gets.</summary>
    public int Rounds { get; } = context.Sizes == ScaleSizes.Quick ? 1 : 3;

    /// <summary>Gives the medians of one size. Requests go in turn to <paramref name="asked"/> endpoints, which lie evenly among all.</summary>
    public async Task<GrowthCost> MeasureAsync(int endpoints, int agents, int asked, CancellationToken cancellation)
    {
        string[] ids = [.. Enumerable.Range(0, asked).Select(i => AgentsVerb.EndpointId((int)((long)i * endpoints / asked)))];
        var ports = Ports.Free(3);
        var (front, back) = (ports[0], new HopPorts(ports[1], ports[1], ports[2]));
        var services = new HopPorts(servicePort, servicePort, servicePort);
        await using var hop = NginxProcess.StartHop("services", new(context.Workspace, servicePort, null, context.Time), back, services, isLast: true);
        await using var nginx = new RunningTarget("nginx", front, [NginxProcess.StartRouter(context.Workspace, front, ids, back.Http)]);
        await nginx.WaitUntilReadyAsync([Scenario.Small], context.Time, cancellation);

        await using var node = await PicoNode.StartAsync("server", context, NodePorts.Take(1)[0], [], cancellation);
        await using var herd = new AgentHerd(new([node.TunnelUrl], $"127.0.0.1:{servicePort}", agents, TunnelsPerAgent, endpoints / agents), context);
        await node.WaitForMetricAsync("pico_registrations", endpoints * TunnelsPerAgent, Patience, cancellation);
        var pico = new RunningTarget("pico", node.Ports.Proxy, []);

        await WarmUpAsync(pico);
        await WarmUpAsync(nginx);
        List<GrowthCost> rounds = [];
        for (var round = 0; round < Rounds; round++)
        {
            var (server, rate) = await SampleAsync(pico, node.ReadUsage);
            var (start, before) = (context.Time.GetTimestamp(), node.ReadUsage());
            var (other, _) = await SampleAsync(nginx, () => nginx.ReadUsage()["nginx"]);
            var watching = (node.ReadUsage().CpuSeconds - before.CpuSeconds) / context.Time.GetElapsedTime(start).TotalSeconds;
            rounds.Add(new(endpoints, agents, server, other, rate, watching));
            context.Say($"{endpoints,6:N0} endpoints, {agents,5:N0} agents: server {server:N1} µs at {rate:N0} requests/s, nginx {other:N1} µs");
        }

        return new(endpoints, agents, MedianOf(r => r.Server), MedianOf(r => r.Nginx), MedianOf(r => r.Rate), MedianOf(r => r.Watching));

        double MedianOf(Func<GrowthCost, double> value) => Median.Of(rounds.Select(value));

        // nginx opens its TLS connections to a service only when requests come. These handshakes must not fall into a round.
        async Task WarmUpAsync(RunningTarget target)
        {
            for (long requests = 0; requests < WarmupRequests + (asked * WarmupRequestsPerEndpoint);)
                requests += (await Wrk.RunAsync(target, Scenario.Small, Connections, Seconds, cancellation, ids)).Requests;
        }

        async Task<(double Microseconds, double Rate)> SampleAsync(RunningTarget target, Func<ProcessUsage> read)
        {
            var before = read().CpuSeconds;
            var load = await Wrk.RunAsync(target, Scenario.Small, Connections, Seconds, cancellation, ids);
            return ((read().CpuSeconds - before) * 1e6 / load.Requests, (double)load.Requests / Seconds);
        }
    }
}
