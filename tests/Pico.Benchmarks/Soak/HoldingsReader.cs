using System.Globalization;
using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks.Soak;

/// <summary>What a process holds at rest.</summary>
/// <param name="Name">The program.</param>
/// <param name="Memory">In MiB: a node's live heap, or the anonymous resident memory of an agent or the sidecar. Both follow a full collection.</param>
/// <param name="Peak">Its highest resident memory so far, in MiB.</param>
/// <param name="Descriptors">Its open descriptors.</param>
/// <param name="Threads">Its threads.</param>
/// <param name="Series">The series of its metrics.</param>
internal sealed record Holdings(string Name, double Memory, double Peak, int Descriptors, int Threads, int Series)
{
    /// <inheritdoc/>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Name,-10} {Memory,6:0.0} MiB, peak {Peak,4:0} MiB, {Descriptors,4} descriptors, {Threads,2} threads, {Series,5} series");
}

/// <summary>Measures the processes that run all year.</summary>
internal sealed class HoldingsReader(SoakContext context, YearPlan plan, SoakNode node, SoakProgram sidecar, StandingAgents agents)
{
    private const double Mebibyte = 1 << 20;

    /// <summary>An agent or a sidecar collects by itself when it has been idle for 2 s, and needs up to two polls to notice that.</summary>
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(6);

    /// <summary>Lets them come to rest, and measures them. Throws if one has ever been above its memory limit.</summary>
    public async Task<IReadOnlyList<Holdings>> ReadAsync()
    {
        await context.DelayAsync(Rest);
        List<Holdings> all = [await ReadNodeAsync(), Read(sidecar, metrics: "")];
        foreach (var agent in agents.Lasting)
            all.Add(Read(agent, await agents.ReadMetricsAsync(agent)));
        return all;
    }

    private async Task<Holdings> ReadNodeAsync()
    {
        // The second collection frees what the finalizers have released.
        for (var i = 0; i < 2; i++)
        {
            await context.RunStepAsync(
                $"A collection in {node.Program.Name}", token => FullCollection.RunAsync(context.Target.Workspace.Temporary, node.Program.ProcessId, token));
        }

        var metrics = await node.ReadAsync("/metrics");
        await File.WriteAllTextAsync(Path.Combine(context.Logs, $"{node.Program.Name}.metrics"), metrics, context.Stopping);
        var live = MetricsPage.Sum(metrics, "dotnet_gc_last_collection_heap_size_bytes")
            - MetricsPage.Sum(metrics, "dotnet_gc_last_collection_heap_fragmentation_size_bytes")
            ?? throw new BenchmarkException($"{node.Program.Name} has no metrics of its heap.");
        return Read(node.Program, metrics) with { Memory = live / Mebibyte };
    }

    private Holdings Read(SoakProgram program, string metrics)
    {
        var usage = ProcessUsage.Read(program.ProcessId);
        if (usage.PeakResidentBytes > program.MemoryLimit)
            throw new BenchmarkException($"{program.Name} has had {usage.PeakResidentBytes >> 20} MiB, and its limit is {program.MemoryLimit >> 20} MiB.");
        var series = metrics.Split('\n').Count(line =>
            line is [not '#', ..] && (plan.WaitsForExpiries || !line.Contains($"\"{TrialCustomers.Prefix}", StringComparison.Ordinal)));
        return new(program.Name, usage.AnonymousBytes / Mebibyte, usage.PeakResidentBytes / Mebibyte, Count("fd"), Count("task"), series);

        int Count(string folder) => Directory.GetFileSystemEntries($"/proc/{program.ProcessId}/{folder}").Length;
    }
}
