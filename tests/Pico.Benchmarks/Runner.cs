using Pico.Benchmarks.Load;
using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks;

/// <summary>What of the tables runs, and how long.</summary>
internal sealed record RunPlan(IReadOnlyList<Target> Targets, IReadOnlyList<PlannedLoad> Loads, int Seconds, int Repeat, int FirstWarmupSeconds);

/// <summary>A load, the targets that get it, and how often.</summary>
internal sealed record PlannedLoad(Scenario Scenario, int Connections, IReadOnlyList<Target> Targets, int Repeat);

/// <summary>
/// Measures every load on its targets. The targets take turns within each load of each repetition, so that a drift of
/// the machine meets all of them alike; what is reported is the median of the repetitions, value by value.
/// </summary>
internal sealed class Runner(RunPlan plan, TargetContext context, Action<string> progress) : IDisposable
{
    private const int WarmupSeconds = 1;

    /// <summary>How much longer than the measurement downloads beside it are meant to last; they are ended with it.</summary>
    private const int MaxSecondsBeside = 60;

    /// <summary>Each run of wrk opens its connections anew, which allocates. The guards of allocations need so many requests that this does not count.</summary>
    private const int GuardedRequests = 150_000;

    /// <summary>A target has just served each scenario once, and an agent gives the blocks of a transfer back within 4 s.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(5);

    private readonly Dictionary<(Target Target, Scenario Scenario, int Connections), List<Measurement>> _samples = [];
    private readonly HashSet<string> _warm = [];
    private readonly AllocatedBytes _allocated = new();

    /// <summary>Gives a measurement per load and target, and two of each target that is made of processes: idle before and after the loads.</summary>
    public async Task<IReadOnlyList<Measurement>> RunAsync(CancellationToken cancellation)
    {
        var running = new List<(Target Target, RunningTarget Running)>();
        try
        {
            foreach (var target in plan.Targets)
            {
                progress($"starting {target.Name}: {target.Description}");
                var started = target.Start(context);
                running.Add((target, started));
                var scenarios = plan.Loads.Where(load => load.Targets.Contains(target)).Select(load => load.Scenario).Distinct();
                await started.WaitUntilReadyAsync(scenarios, context.Time, cancellation);
            }

            var results = await MeasureIdleAsync("idle", running, cancellation);
            for (var repetition = 1; repetition <= plan.Repeat; repetition++)
            {
                foreach (var (scenario, connections, targets, _) in plan.Loads.Where(load => repetition <= load.Repeat))
                {
                    foreach (var (target, started) in running.Where(entry => targets.Contains(entry.Target)))
                        await MeasureLoadAsync(target, started, scenario, connections, repetition, cancellation);
                }
            }

            results.AddRange(from load in plan.Loads from target in load.Targets select Median.Of(_samples[(target, load.Scenario, load.Connections)]));
            results.AddRange(await MeasureIdleAsync("idle-after-load", running, cancellation));
            return results;
        }
        finally
        {
            foreach (var (_, started) in running)
                await started.DisposeAsync();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _allocated.Dispose();

    private async Task MeasureLoadAsync(
        Target target, RunningTarget running, Scenario scenario, int connections, int repetition, CancellationToken cancellation)
    {
        // Only native programs run in a deployed target. They compile nothing, so one warm-up for each load fills their pools.
        var warmup = _warm.Add(target.Name) && !target.IsDeployed ? plan.FirstWarmupSeconds : WarmupSeconds;
        using var measured = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var beside = scenario.DownloadsBeside == 0
            ? Task.CompletedTask
            : Wrk.RunAsync(running, Scenario.Download, scenario.DownloadsBeside, warmup + plan.Seconds + MaxSecondsBeside, measured.Token);
        if (!target.IsDeployed || repetition == 1 || scenario.DownloadsBeside > 0)
            await LoadGenerator.RunAsync(context, running, scenario, connections, warmup, cancellation);
        var allocated = await _allocated.ReadAsync(running.Metrics, cancellation);
        var before = running.ReadUsage();
        var load = await LoadGenerator.RunAsync(context, running, scenario, connections, plan.Seconds, cancellation);
        var sample = Sample(target.Name, scenario, connections, load, before, running.ReadUsage());
        if (scenario.CountsAllocations)
        {
            var requests = load.Requests;
            if ((target.Name, scenario.Name, connections) is ("pico", "small", 64) && requests < GuardedRequests)
                requests += (await Wrk.RunAsync(running, scenario, connections, (int)Math.Clamp(GuardedRequests / sample.RequestsPerSecond, 1, 60), cancellation)).Requests;
            sample = sample with { Allocated = AllocatedBytes.PerRequest(allocated, await _allocated.ReadAsync(running.Metrics, cancellation), requests) };
        }

        if (beside.IsCompleted)
            await beside; // where there is one, it failed
        await measured.CancelAsync();
        await beside.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_samples.TryGetValue((target, scenario, connections), out var samples))
            _samples[(target, scenario, connections)] = samples = [];
        samples.Add(sample);
        progress($"{repetition}/{plan.Repeat} {scenario.Name,-14} x{connections,-3} {target.Name,-16} {sample.RequestsPerSecond,9:N0} req/s "
            + $"{sample.MegabytesPerSecond,7:N0} MB/s  p50 {sample.P50Milliseconds,8:N3} ms  p99 {sample.P99Milliseconds,8:N3} ms  "
            + (scenario.IsBulk ? $"CPU {sample.TotalCpuPerGigabyte:N2} s/GB" : $"CPU {sample.TotalCpuPer1000:N4} s/1000"));
    }

    private static Measurement Sample(
        string target, Scenario scenario, int connections, LoadResult load,
        IReadOnlyDictionary<string, ProcessUsage> before, IReadOnlyDictionary<string, ProcessUsage> after)
    {
        var seconds = load.DurationMicroseconds / 1e6;
        // A transfer that is still under way counts by its bytes.
        var requests = scenario.IsBulk ? (double)load.Bytes / scenario.Bytes : load.Requests;
        if (requests == 0)
            throw new BenchmarkException($"{target} carried no byte of {scenario.Name} with {connections} connections.");
        var gigabytes = requests * scenario.Bytes / 1e9;
        // What downloads beside the requests cost is not theirs.
        var cpu = scenario.DownloadsBeside > 0 ? [] : after.ToDictionary(process => process.Key, process => process.Value.CpuSeconds - before[process.Key].CpuSeconds);
        return new Measurement
        {
            Target = target,
            Scenario = scenario.Name,
            Connections = connections,
            IsBulk = scenario.IsBulk,
            RequestsPerSecond = requests / seconds,
            P50Milliseconds = load.P50Microseconds / 1e3,
            P99Milliseconds = load.P99Microseconds / 1e3,
            MegabytesPerSecond = gigabytes * 1000 / seconds,
            CpuPer1000 = cpu.ToDictionary(process => process.Key, process => process.Value * 1000 / requests),
            CpuPerGigabyte = cpu.ToDictionary(process => process.Key, process => process.Value / gigabytes),
            Resident = Mebibytes(after, usage => usage.ResidentBytes),
            ResidentPeak = Mebibytes(after, usage => usage.PeakResidentBytes),
        };
    }

    private async Task<List<Measurement>> MeasureIdleAsync(
        string name, IEnumerable<(Target Target, RunningTarget Running)> targets, CancellationToken cancellation)
    {
        await Task.Delay(SettleTime, context.Time, cancellation);
        return
        [
            .. from entry in targets
               let usage = entry.Running.ReadUsage()
               where usage.Count > 0
               select new Measurement
               {
                   Target = entry.Target.Name,
                   Scenario = name,
                   Connections = 0,
                   Resident = Mebibytes(usage, process => process.ResidentBytes),
                   ResidentPeak = Mebibytes(usage, process => process.PeakResidentBytes),
                   Anonymous = Mebibytes(usage, process => process.AnonymousBytes),
               },
        ];
    }

    private static Dictionary<string, double> Mebibytes(IReadOnlyDictionary<string, ProcessUsage> usage, Func<ProcessUsage, long> bytes) =>
        usage.ToDictionary(process => process.Key, process => Math.Round(bytes(process.Value) / 1048576.0, 1));
}
