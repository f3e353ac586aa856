using System.Globalization;
using Pico.Benchmarks.Load;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks;

/// <summary>The scenario <c>cold</c>: a server that has just started gets its first requests on 64 connections at once.</summary>
internal static class ColdStart
{
    /// <summary>As given to <c>--scenarios</c>.</summary>
    public const string Name = "cold";

    private const int Connections = 64;

    /// <summary>Starts nginx and Pico in turn, <paramref name="repeat"/> times each, and reports the medians.</summary>
    public static async Task<ScaleResult> RunAsync(TargetContext context, int repeat, CancellationToken cancellation)
    {
        await RunningTarget.UntilOkAsync(context.ServicePort, Scenario.Small.Path, context.Time, cancellation);
        List<Sample> nginx = [], pico = [];
        for (var i = 0; i < repeat; i++)
        {
            nginx.Add(await NginxAsync(context, cancellation));
            pico.Add(await PicoAsync(context, cancellation));
        }

        return new ScaleResult(
            $"A new server and a new agent get `small` on {Connections} connections as soon as both are ready. The first and the tenth second each open their own connections. Medians of {repeat} starts.",
            [
                Figure("ready after", s => s.Ready, "0.00", " s", 0.3),
                Figure("p99 of the first second", s => s.First, "0.0", " ms"),
                Figure("p99 of the tenth second", s => s.Tenth, "0.0", " ms"),
                Figure("first against tenth", s => s.First / s.Tenth, "0.00", " ×", 2),
                Figure("server's resident memory at rest", s => s.AtRest, "0", " MB", 50),
                Figure("server's resident memory after the load", s => s.AfterLoad, "0", " MB", 80),
            ]);

        ScaleFigure Figure(string what, Func<Sample, double> value, string format, string unit, double? most = null)
        {
            string Text(List<Sample> samples) => Median.Of(samples.Select(value)).ToString(format, CultureInfo.InvariantCulture) + unit;
            var goal = most is { } bound ? ScaleFigure.AtMost(what, Median.Of(pico.Select(value)), bound, null, format, unit).Goal : "";
            return new(what, $"{Text(pico)} (nginx {Text(nginx)})", goal);
        }
    }

    private static async Task<Sample> NginxAsync(TargetContext context, CancellationToken cancellation)
    {
        var port = Ports.Free();
        var start = context.Time.GetTimestamp();
        await using var nginx = NginxProcess.StartProxy(Name, context.Workspace, port, context.ServicePort);
        await RunningTarget.UntilOkAsync(port, Scenario.Small.Path, context.Time, cancellation);
        return await LoadAsync(nginx, port, context.Time.GetElapsedTime(start), cancellation);
    }

    private static async Task<Sample> PicoAsync(TargetContext context, CancellationToken cancellation)
    {
        var ports = Ports.Free(4);
        var (proxy, upstream, admin, agentPort) = (ports[0], ports[1], ports[2], ports[3]);
        var start = context.Time.GetTimestamp();
        await using var server = Target.Server("server", context, proxy, upstream, admin);
        await RunningTarget.UntilOkAsync(admin, "/ready", context.Time, cancellation);
        var ready = context.Time.GetElapsedTime(start);
        await using var agent = Target.Agent("agent", context, upstream, agentPort);
        await RunningTarget.UntilOkAsync(agentPort, "/ready", context.Time, cancellation);
        return await LoadAsync(server, proxy, ready, cancellation);
    }

    private static async Task<Sample> LoadAsync(BackgroundProcess server, int port, TimeSpan ready, CancellationToken cancellation)
    {
        var target = new RunningTarget(server.Name, port, [server]);
        var atRest = Megabytes();
        var first = await P99Async(seconds: 1);
        await P99Async(seconds: 8);
        return new(ready.TotalSeconds, first, await P99Async(seconds: 1), atRest, Megabytes());

        double Megabytes() => ProcessUsage.Read(server.Id).ResidentBytes / 1e6;
        async Task<double> P99Async(int seconds) => (await Wrk.RunAsync(target, Scenario.Small, Connections, seconds, cancellation)).P99Microseconds / 1e3;
    }

    private sealed record Sample(double Ready, double First, double Tenth, double AtRest, double AfterLoad);
}
