using System.Globalization;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks;

/// <summary>The scenario <c>tcp</c>: Redis's own benchmark through a port that leads to one endpoint, and through nginx's <c>stream</c> proxy.</summary>
internal static class TcpPort
{
    /// <summary>As given to <c>--scenarios</c>.</summary>
    public const string Name = "tcp";

    private const int Many = 64;

    /// <summary>Measures nginx, two nginx in a row and Pico in turn, and reports the medians.</summary>
    public static async Task<ScaleResult> RunAsync(TargetContext context, RunPlan plan, CancellationToken cancellation)
    {
        var ports = Ports.Free(9);
        var (service, stream, port, upstream) = (ports[0], ports[1], ports[2], ports[3]);
        await using var redis = BackgroundProcess.StartDaemon(
            "redis", [Tool.RedisServer.Require(), "--bind", "127.0.0.1", "--port", $"{service}", "--save", "", "--dir", context.Workspace.Temporary]);
        await using var nginx = new RunningTarget("nginx", stream, [Stream("nginx", stream, service)]);
        await using var chain = new RunningTarget("two nginx", ports[7], [Stream("first", ports[7], ports[8]), Stream("second", ports[8], service)]);
        await using var pico = new RunningTarget("pico", port,
        [
            Target.Server("server", context, ports[4], upstream, ports[5], "--proxy.ports", $"{RunningTarget.EndpointId}=127.0.0.1:{port}"),
            Target.Agent("agent", context with { ServicePort = service }, upstream, ports[6], scheme: "tcp://"),
        ]);
        foreach (var target in new[] { nginx, chain, pico })
        {
            await target.WaitForAsync(
                "PONG", "PING", async token => (await Tool.RedisCli.RunAsync(["-p", $"{target.Port}", "ping"], token)).AllText.Trim(), context.Time, cancellation);
        }

        return new ScaleResult(
            "`redis-benchmark` sets and gets values of 128 B, without pipelining. It goes in turn through `proxy.ports` and through nginx's `stream` proxy. "
                + "Pico's CPU is that of server and agent together. Two nginx in a row show what a second hop costs without a tunnel. "
                + $"With one connection no requests share a batch. Medians of {plan.Repeat} runs.",
            [.. await CompareAsync(Many, requests: 20_000 * plan.Seconds), .. await CompareAsync(connections: 1, requests: 5_000 * plan.Seconds)]);

        BackgroundProcess Stream(string name, int from, int to) => NginxProcess.StartStream(name, context.Workspace, from, to);

        async Task<ScaleFigure[]> CompareAsync(int connections, int requests)
        {
            List<(Sample Nginx, Sample Chain, Sample Pico)> runs = [];
            for (var i = 0; i < plan.Repeat; i++)
                runs.Add((await SampleAsync(nginx), await SampleAsync(chain), await SampleAsync(pico)));
            var at = connections == 1 ? "one connection" : $"{connections} connections";
            var cost = ScaleFigure.AtMost($"{at}: CPU against nginx", Median.Of(runs.Select(run => run.Pico.Cpu / run.Nginx.Cpu)), 2, null, "0.00", " ×");
            var secondHop = new ScaleFigure($"{at}: two nginx against one", Text(runs.Select(run => run.Chain.Cpu / run.Nginx.Cpu), "0.00") + " ×");
            return [Figure("requests/s", s => s.PerSecond, "N0"), Figure("CPU µs per request", s => s.Cpu * 1e6, "0.0"), cost, secondHop];

            Task<Sample> SampleAsync(RunningTarget target) => MeasureAsync(target, connections, requests, cancellation);

            ScaleFigure Figure(string what, Func<Sample, double> value, string format) =>
                new($"{at}: {what}", $"{Text(runs.Select(run => value(run.Pico)), format)} (nginx {Text(runs.Select(run => value(run.Nginx)), format)})");
        }
    }

    private static string Text(IEnumerable<double> values, string format) => Median.Of(values).ToString(format, CultureInfo.InvariantCulture);

    private static async Task<Sample> MeasureAsync(RunningTarget target, int connections, int requests, CancellationToken cancellation)
    {
        await LoadAsync(target, connections, requests / 10, cancellation);
        var before = CpuSeconds();
        var perSecond = await LoadAsync(target, connections, requests, cancellation);
        return new(perSecond, (CpuSeconds() - before) / requests);

        double CpuSeconds() => target.ReadUsage().Values.Sum(usage => usage.CpuSeconds);
    }

    /// <summary>Gives the requests per second.</summary>
    private static async Task<double> LoadAsync(RunningTarget target, int connections, int requests, CancellationToken cancellation)
    {
        // redis-benchmark has no time-out of its own.
        var run = await Tool.Timeout.RunAsync(
            [$"{60 + (requests / 100)}", Tool.RedisBenchmark.Require(), "-p", $"{target.Port}", "-c", $"{connections}", "-n", $"{requests / 2}", "-d", "128", "-t", "set,get", "--csv"],
            cancellation);
        var rows = run.Text.Split('\n').Select(line => line.Split(['"', ','], StringSplitOptions.RemoveEmptyEntries)).Where(row => row is ["SET" or "GET", _, ..]).ToArray();
        return run.ExitCode == 0 && rows.Length == 2
            ? rows.Average(row => double.Parse(row[1], CultureInfo.InvariantCulture))
            : throw new BenchmarkException($"redis-benchmark through {target.Name} ended with {run.ExitCode}: {run.AllText}\n{target.LastLines()}");
    }

    private sealed record Sample(double PerSecond, double Cpu);
}
