using System.Globalization;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Processes;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Scale.Roll;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Scale.Sidecars;

/// <summary>
/// What an idle agent sidecar costs its pod, and whether its memory returns after a burst. A baseline's agents run at the same time, at the same servers.
/// </summary>
internal static class SidecarPart
{
    private const int SidecarsPerCase = 5;
    private const int BurstConnections = 1000;
    private const double MaxWakeUps = 96;
    private const double MaxShareKept = 0.5;

    private static readonly TimeSpan AfterBurst = TimeSpan.FromSeconds(30);

    /// <summary>The periods are those of the controller's <c>AgentChecker</c>.</summary>
    private static readonly Case[] Cases =
    [
        new("Kubelet probes only", CheckPeriod: null),
        new("Annotated pod, which the controller checks every 30 s", TimeSpan.FromSeconds(30)),
        new("Pod of a PicoEndpoint, checked every 2 s", TimeSpan.FromSeconds(2)),
    ];

    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellationToken)
    {
        await using var balancer = await ServiceBalancer.StartAsync(context);
        await using var servers = new ServerDeployment(context, balancer, []);
        await servers.StartAsync(cancellationToken);
        PicoExecutables[] builds = context.Baseline is null ? [context.Pico] : [context.Pico, context.Baseline];
        var ports = Ports.Free((builds.Length * Cases.Length * SidecarsPerCase) + 1);
        await using var service = EchoVerb.Start(ports[^1]);
        List<Pod> pods = [];
        using var stop = new CancellationTokenSource();
        try
        {
            foreach (var @case in Cases.SelectMany(each => Enumerable.Repeat(each, SidecarsPerCase)))
            {
                foreach (var (index, build) in builds.Index())
                {
                    var sidecar = new InjectedSidecar(context with { Pico = build }, balancer, $"web-{pods.Count}", ports[pods.Count], ports[^1]);
                    pods.Add(new(@case, IsBaseline: index > 0, sidecar));
                    await sidecar.WaitUntilRegisteredAsync(cancellationToken);
                }
            }

            var probing = Task.WhenAll(pods.Select(pod => pod.Sidecar.ProbeAsync(pod.Case.CheckPeriod, stop.Token)));
            var idle = await MeasureIdleAsync(context, pods, cancellationToken);
            var bursts = await Task.WhenAll(pods.Take(builds.Length).Select(pod => MeasureBurstAsync(context, pod, cancellationToken)));
            await stop.CancelAsync();
            await probing;
            return idle with { Figures = [.. idle.Figures, .. bursts[0].Select(figure => figure.Against(bursts.ElementAtOrDefault(1) ?? []))] };
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(pods.Select(pod => pod.Sidecar.DisposeAsync().AsTask()));
        }
    }

    private static async Task<ScaleResult> MeasureIdleAsync(ScaleContext context, List<Pod> pods, CancellationToken cancellationToken)
    {
        var settling = 2 * context.Sizes.Idle;
        // An idle agent collects garbage only every minute or two, and that is a tenth of its CPU.
        var duration = 10 * context.Sizes.Idle;
        context.Say($"{pods.Count} sidecars settle for {settling.TotalSeconds:N0} s, and are measured for {duration.TotalSeconds:N0} s");
        await Task.Delay(settling, context.Time, cancellationToken);
        var measured = await Task.WhenAll(pods.Select(pod => pod.Sidecar.MeasureAsync(duration, cancellationToken)));
        var costs = pods.Zip(measured).ToLookup(pair => (pair.First.Case, pair.First.IsBaseline), pair => pair.Second);

        var wakeUps = costs[(Cases[0], false)].Average(cost => cost.WakeUps);
        return new ScaleResult(
            $"Each figure is the mean of {SidecarsPerCase} agents with wss:// tunnels to two of three servers. "
                + "A baseline's figures and the ratios are in parentheses.",
            [ScaleFigure.AtMost("wake-ups with the kubelet's probes", wakeUps, MaxWakeUps, null, "0", "/min")])
        {
            Summary = MarkdownTable.Of(["Idle sidecar", "CPU, millicores", "Wake-ups per minute", "Private memory, MB"], Cases.Select(Row)),
        };

        string[] Row(Case @case) =>
            [@case.Name, Cell(@case, c => c.Microseconds / 1000, "N2"), Cell(@case, c => c.WakeUps, "N0"), Cell(@case, c => c.Megabytes, "N1")];

        string Cell(Case @case, Func<SidecarCost, double> value, string format)
        {
            var own = costs[(@case, false)].Average(value);
            var text = own.ToString(format, CultureInfo.InvariantCulture);
            if (context.Baseline is null)
                return text;
            var baseline = costs[(@case, true)].Average(value);
            return $"{text} ({baseline.ToString(format, CultureInfo.InvariantCulture)}, {own / baseline:N2} ×)";
        }
    }

    private static async Task<ScaleFigure[]> MeasureBurstAsync(ScaleContext context, Pod pod, CancellationToken cancellationToken)
    {
        var before = pod.Sidecar.ReadMegabytes();
        var peak = await pod.Sidecar.BurstAsync(BurstConnections, cancellationToken);
        await Task.Delay(AfterBurst, context.Time, cancellationToken);
        var after = pod.Sidecar.ReadMegabytes();
        return
        [
            new($"memory before, with and {AfterBurst.TotalSeconds:N0} s after {BurstConnections:N0} WebSockets", $"{before:N1}, {peak:N1}, {after:N1} MB"),
            ScaleFigure.AtMost("share of that growth that remains", (after - before) / (peak - before), MaxShareKept, null, "0.00", ""),
        ];
    }

    private sealed record Case(string Name, TimeSpan? CheckPeriod);

    private sealed record Pod(Case Case, bool IsBaseline, InjectedSidecar Sidecar);
}
