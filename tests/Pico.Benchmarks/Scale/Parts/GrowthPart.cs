using System.Globalization;
using Pico.Benchmarks.Growth;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Scale.Parts;

/// <summary>Whether a request costs more when there is more of everything.</summary>
internal static class GrowthPart
{
    /// <summary>How much dearer than the cheapest the dearest may be, for it to be called flat: repetitions differ by a tenth.</summary>
    private const double Flat = 1.25;

    /// <summary>With 1, 100 and 1,000 agents, each of which has one endpoint and an equal share of the requests.</summary>
    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellation)
    {
        int[] agents = context.Sizes == ScaleSizes.Quick ? [1, 10] : [1, 100, 1_000];
        var (result, costs) = await MeasureAsync(context, [.. agents.Select(count => (count, count, count))], cancellation);
        var rows = costs.Select(cost => new[] { $"{cost.Agents:N0}", Text(cost.Server), Text(cost.Nginx), $"{cost.Rate:N0}", $"{cost.Watching * 100:N0} %" });
        return result with { Summary = MarkdownTable.Of(["agents or services", "Pico's server", "nginx", "Pico's requests/s", "probes"], rows) };
    }

    /// <summary>With up to 10,000 endpoints at as few agents as can have them. Requests go to a hundred at most: more would measure new connections.</summary>
    public static async Task<ScaleResult> RunWithEndpointsAsync(ScaleContext context, CancellationToken cancellation) =>
        (await MeasureAsync(context, [(1, 1, 1), (100, 1, 100), (1_000, 1, 100), (10_000, 10, 100)], cancellation)).Result;

    private static async Task<(ScaleResult Result, List<GrowthCost> Costs)> MeasureAsync(
        ScaleContext context, (int Endpoints, int Agents, int Asked)[] sizes, CancellationToken cancellation)
    {
        var servicePort = Ports.Free();
        await using var service = NginxProcess.StartService(context.Workspace, servicePort);
        var run = new GrowthRun(context, servicePort);
        List<GrowthCost> costs = [];
        foreach (var (endpoints, agents, asked) in sizes)
            costs.Add(await run.MeasureAsync(endpoints, agents, asked, cancellation));

        var result = new ScaleResult(
            "The CPU per request of `small` at 64 connections, in one server and in nginx with TLS to a service for each endpoint that is asked. "
                + $"The agents run in processes of the benchmark, with two wss:// tunnels each. Medians of {run.Rounds} rounds of {run.Seconds} s.",
            [
                .. costs.Select(cost => new ScaleFigure(
                    $"{cost.Endpoints:N0} endpoints, {cost.Agents:N0} agents", $"{Text(cost.Server)} (nginx {Text(cost.Nginx)})")),
                ScaleFigure.AtMost("dearest against cheapest, server", Spread(cost => cost.Server), Flat, aimed: null, "0.00", " ×"),
                new("dearest against cheapest, nginx", string.Create(CultureInfo.InvariantCulture, $"{Spread(cost => cost.Nginx):0.00} ×")),
            ]);
        return (result, costs);

        double Spread(Func<GrowthCost, double> value) => costs.Max(value) / costs.Min(value);
    }

    private static string Text(double microseconds) => string.Create(CultureInfo.InvariantCulture, $"{microseconds:0.0} µs");
}
