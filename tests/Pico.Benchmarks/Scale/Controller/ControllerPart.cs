using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Quiet;
using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.Controller;

/// <summary>What a new leader needs while a cluster grows: first by objects that do not use Pico, and then by annotated pods.</summary>
internal sealed class ControllerPart(ScaleContext context, ChartController controller, ClusterContent content, AgentStatusPorts agents)
{
    private const double Mebibyte = 1024 * 1024;
    private const int PodChanges = 1_000;
    private const double MaxCpuOfBaseline = 1.2;

    /// <summary>Starts a control plane of its own. A baseline is measured only in the largest cluster.</summary>
    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellationToken)
    {
        await using var agents = new AgentStatusPorts();
        await using var plane = new ControlPlane(context.Workspace);
        await agents.StartAsync(cancellationToken);
        await plane.StartAsync(cancellationToken);
        var controller = await ChartController.ReadAsync(plane, cancellationToken);
        return await new ControllerPart(context, controller, new(plane, agents.Port), agents).MeasureAllAsync(cancellationToken);
    }

    private async Task<ScaleResult> MeasureAllAsync(CancellationToken cancellationToken)
    {
        await using (await controller.StartAsync(context.Pico.Server))
            await content.CreateSamplesAsync(cancellationToken);

        var large = context.Sizes.Cluster;
        var small = new ClusterSize(large.OtherPods / 100, large.AnnotatedPods / 100);
        ClusterSize[] sizes = [small, small with { OtherPods = large.OtherPods }, large];
        List<ScaleFigure[]> columns = [];
        List<ScaleFigure> figures = [];
        foreach (var size in sizes)
        {
            var name = $"{size.OtherPods:N0} other and {size.AnnotatedPods:N0} annotated pods";
            context.Say(name);
            await content.GrowAsync(size, cancellationToken);
            columns.Add(await MeasureAsync(context.Pico.Server, cancellationToken));
            var baseline = size == large && context.Baseline is { } old ? await MeasureAsync(old.Server, cancellationToken) : [];
            figures.AddRange(columns[^1].Select(figure => figure.Against(baseline) with { What = $"{name}: {figure.What}" }));
        }

        var published = columns.SelectMany(column => column).Where(figure => figure.IsPublished).GroupBy(figure => figure.What, figure => figure.Value);
        string[][] rows = [["Annotated pods", .. sizes.Select(size => $"{size.AnnotatedPods:N0}")], .. published.Select(row => row.Prepend(row.Key).ToArray())];
        var ran = $"A new leader with the chart's arguments and memory limit, against a real API server. Pods have {content.PodBytes / 1000.0:N0} kB, "
            + "and every five that do not use Pico have a Service, an EndpointSlice and a Deployment. A stand-in answers for the agents.";
        return new(ran, figures) { Summary = MarkdownTable.Of(["Other pods", .. sizes.Select(size => $"{size.OtherPods:N0}")], rows) };
    }

    private async Task<ScaleFigure[]> MeasureAsync(string program, CancellationToken cancellationToken)
    {
        await using var leader = await controller.StartAsync(program);
        var startCpu = ProcessUsage.ReadOne(leader.Id).CpuSeconds;

        // A new leader first checks every agent. Later checks can come in waves, so the measurement covers a whole round.
        await Task.Delay(context.Sizes.Idle, context.Time, cancellationToken);
        var idle = new Activity(leader.Id);
        var checksBefore = agents.Checks;
        var idleTime = 2 * context.Sizes.Idle;
        await Task.Delay(idleTime, context.Time, cancellationToken);
        var idleCores = idle.CpuSince() / idleTime;
        var checks = agents.Checks - checksBefore;

        var changing = new Activity(leader.Id);
        var began = context.Time.GetTimestamp();
        await content.ChangeOtherPodsAsync(PodChanges, cancellationToken);
        var changeCpu = (changing.CpuSince() - (idleCores * context.Time.GetElapsedTime(began))) / PodChanges;
        var usage = ProcessUsage.ReadOne(leader.Id);
        var peak = ScaleFigure.AtMost("Peak memory", usage.PeakResidentBytes / Mebibyte, controller.MemoryLimit / Mebibyte, null, "N0", " MiB");
        return
        [
            peak with { IsPublished = true },
            new("Private memory at the end", $"{usage.AnonymousBytes / Mebibyte:N0} MiB"),
            new("CPU to start", $"{startCpu:N1} s") { IsPublished = true, Number = startCpu, MaxShare = startCpu > 1 ? MaxCpuOfBaseline : null },
            new("Idle CPU", $"{idleCores * 1000:N0}m") { IsPublished = true },
            new("Checks of agents per second", $"{checks / idleTime.TotalSeconds:N0}"),
            new("CPU per pod update", $"{changeCpu.TotalMilliseconds:N1} ms") { IsPublished = true },
        ];
    }
}
