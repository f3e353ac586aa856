using System.Globalization;
using Pico.Benchmarks.Load;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Verbs;

namespace Pico.Benchmarks.Targets;

/// <summary>The scenario <c>application</c>: one application behind nginx, behind the agent, and on the tunnel. Its own CPU counts too.</summary>
internal static class ApplicationWays
{
    /// <summary>As given to <c>--scenarios</c>.</summary>
    public const string Name = "application";

    private const int Connections = 64;

    /// <summary>What the application is asked for.</summary>
    public static Scenario Load => Scenario.Small;

    /// <summary>Measures the three ways in turn, and reports the medians.</summary>
    public static async Task<ScaleResult> RunAsync(TargetContext context, RunPlan plan, CancellationToken cancellation)
    {
        await using var nginx = BehindNginx(context);
        await using var agent = BehindAgent(context);
        await using var tunnel = OnTunnel(context);
        foreach (var way in new[] { nginx, agent, tunnel })
        {
            await way.WaitUntilReadyAsync([Load], context.Time, cancellation);
            // The application's code is compiled twice more while it runs.
            await Wrk.RunAsync(way, Load, Connections, 2 * plan.FirstWarmupSeconds, cancellation);
        }

        List<(Sample Nginx, Sample Agent, Sample Tunnel)> rounds = [];
        for (var i = 0; i < plan.Repeat; i++)
            rounds.Add((await MeasureAsync(nginx), await MeasureAsync(agent), await MeasureAsync(tunnel)));
        return new ScaleResult(
            $"One application on .NET's runtime answers `small` at {Connections} connections. The three ways take turns. "
                + $"The CPU is that of all processes but the load, the application's included. Medians of {plan.Repeat} rounds.",
            [
                Describe(nginx, [.. rounds.Select(round => round.Nginx)]),
                Describe(agent, [.. rounds.Select(round => round.Agent)]),
                Describe(tunnel, [.. rounds.Select(round => round.Tunnel)]),
                ScaleFigure.AtMost(
                    "CPU on the tunnel against behind the agent", Median.Of(rounds.Select(r => r.Tunnel.Total / r.Agent.Total)), 1, null, "0.00", " ×"),
                new("CPU on the tunnel against behind nginx", Text(rounds.Select(r => r.Tunnel.Total / r.Nginx.Total), "0.00") + " ×"),
            ]);

        async Task<Sample> MeasureAsync(RunningTarget way)
        {
            var before = way.ReadUsage();
            var load = await Wrk.RunAsync(way, Load, Connections, plan.Seconds, cancellation);
            var cpu = way.ReadUsage()
                .ToDictionary(process => process.Key, process => (process.Value.CpuSeconds - before[process.Key].CpuSeconds) * 1e6 / load.Requests);
            return new(load.Requests * 1e6 / load.DurationMicroseconds, cpu);
        }
    }

    private static RunningTarget BehindNginx(TargetContext context)
    {
        var ports = Ports.Free(2);
        var (proxy, service) = (ports[0], ports[1]);
        var nginx = NginxProcess.StartProxy("nginx", context.Workspace, proxy, service);
        return new("behind nginx", proxy, [nginx, Application($"http://127.0.0.1:{service}")]);
    }

    private static RunningTarget BehindAgent(TargetContext context)
    {
        var ports = Ports.Free(5);
        var (proxy, upstream, service) = (ports[0], ports[1], ports[2]);
        var agent = Target.Agent("agent", context with { ServicePort = service }, upstream, ports[3]);
        var server = Target.Server("server", context, proxy, upstream, ports[4]);
        return new("behind the agent", proxy, [agent, server, Application($"http://127.0.0.1:{service}")]);
    }

    private static RunningTarget OnTunnel(TargetContext context)
    {
        var ports = Ports.Free(3);
        var (proxy, upstream) = (ports[0], ports[1]);
        return new("on the tunnel", proxy, [Application($"ws://127.0.0.1:{upstream}"), Target.Server("server", context, proxy, upstream, ports[2])]);
    }

    private static BackgroundProcess Application(string url) =>
        BackgroundProcess.StartDaemon("application", [Workspace.ThisProgram, ApplicationVerb.Name, url]);

    private static ScaleFigure Describe(RunningTarget way, Sample[] samples)
    {
        var parts = samples[0].Cpu.Keys.Order(StringComparer.Ordinal)
            .Select(process => $"{process} {Text(samples.Select(sample => sample.Cpu[process]), "0.0")}");
        var (total, perSecond) = (Text(samples.Select(sample => sample.Total), "0.0"), Text(samples.Select(sample => sample.PerSecond), "N0"));
        return new($"{way.Name}: CPU µs per request", $"{total} ({string.Join(", ", parts)}) at {perSecond} requests/s");
    }

    private static string Text(IEnumerable<double> values, string format) => Median.Of(values).ToString(format, CultureInfo.InvariantCulture);

    /// <summary>One round of one way. <paramref name="Cpu"/> has the microseconds per request of each process.</summary>
    private sealed record Sample(double PerSecond, Dictionary<string, double> Cpu)
    {
        public double Total => Cpu.Values.Sum();
    }
}
