using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Targets;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Database;

/// <summary>How long the database's benchmark runs, and in which order.</summary>
/// <param name="Rounds">How often each load takes each way.</param>
/// <param name="Divisor">What the work of each load is divided by.</param>
/// <param name="Seed">Decides the order within the rounds.</param>
internal sealed record DatabasePlan(int Rounds, int Divisor, int Seed)
{
    /// <summary>The plan behind the figures in the manual, or one that only shows that everything works.</summary>
    public static DatabasePlan Create(bool isQuick) => new(isQuick ? 1 : 15, isQuick ? 20 : 1, Random.Shared.Next());
}

/// <summary>One load on one way, in one round.</summary>
/// <param name="Rate">Work per second.</param>
/// <param name="CpuByProcess">Seconds of CPU for each unit of work.</param>
internal sealed record DatabaseSample(double Rate, IReadOnlyDictionary<string, double> CpuByProcess)
{
    /// <summary>The CPU of all of the way's processes.</summary>
    public double Cpu => CpuByProcess.Values.Sum();
}

/// <summary>
/// Pico's main job beside a reverse SSH tunnel: clients use PostgreSQL on each way in turn.
/// A machine's speed drifts, so the rounds are many, short and shuffled, and ways are compared within a round.
/// </summary>
internal sealed class DatabaseRun : IAsyncDisposable
{
    /// <summary>Its verb, and its section in the manual.</summary>
    public const string Name = "database";

    /// <summary>A step takes a few seconds at most. This ends one that hangs, and leaves room for a busy machine.</summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(2);

    private readonly List<RunningTarget> _ways = [];
    private readonly TimeProvider _time;
    private PostgresService? _database;

    private DatabaseRun(TimeProvider time) => _time = time;

    /// <summary>Starts the database and the ways to it, measures, and stops them. <paramref name="baseline"/> adds a way through one node.</summary>
    public static async Task<ScaleResult> RunAsync(TargetContext context, PicoExecutables? baseline, DatabasePlan plan, CancellationToken cancellationToken)
    {
        Console.WriteLine($"The way to a database, in the order of --seed {plan.Seed}.");
        await using var run = new DatabaseRun(context.Time);
        var loads = DatabaseLoad.CreateAll(context.Workspace, plan.Divisor);
        await run.RunStepAsync("The start", stop => run.StartAsync(context, baseline, loads, stop), cancellationToken);
        var report = new DatabaseReport(loads, [.. run._ways.Select(way => way.Name)], await run.MeasureAsync(loads, plan, cancellationToken));
        Console.WriteLine($"\n{report.FormatDetails()}");
        return report.Summarize();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_ways.Select(way => way.DisposeAsync().AsTask()));
        await (_database?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private async Task StartAsync(TargetContext context, PicoExecutables? baseline, DatabaseLoad[] loads, CancellationToken cancellationToken)
    {
        _database = await Postgres.StartAsync();
        context = context with { ServicePort = _database.Port };
        await AddAsync(new(DatabaseReport.Direct, _database.Port, []));
        foreach (var load in loads)
            await load.PrepareAsync(context.ServicePort, cancellationToken);

        await AddAsync(await SshWay.StartAsync(DatabaseReport.Ssh, context));
        await AddAsync(new PicoWay(DatabaseReport.OneNode, context.Pico!).Start(context));
        await AddAsync(new PicoWay("relayed", context.Pico!) { IsRelayed = true }.Start(context));
        await AddAsync(new PicoWay("chart defaults", context.Pico!) { IsAsChart = true }.Start(context));
        PicoWay.CheckLimit(_ways[^1]);
        if (baseline is not null)
            await AddAsync(new PicoWay(DatabaseReport.Baseline, baseline).Start(context));

        Task AddAsync(RunningTarget way)
        {
            _ways.Add(way);
            return Postgres.WaitUntilReadyAsync(way, _time, cancellationToken);
        }
    }

    private async Task<ILookup<(DatabaseLoad, string), DatabaseSample>> MeasureAsync(
        DatabaseLoad[] loads, DatabasePlan plan, CancellationToken cancellationToken)
    {
        var random = new Random(plan.Seed);
        var start = _time.GetTimestamp();
        List<(DatabaseLoad Load, string Way, DatabaseSample Sample)> samples = [];
        for (var round = 1; round <= plan.Rounds; round++)
        {
            foreach (var load in Shuffle(loads))
            {
                foreach (var way in Shuffle(_ways))
                {
                    await RunStepAsync($"'{load.Title}' on the way '{way.Name}'", AddSampleAsync, cancellationToken);

                    async Task AddSampleAsync(CancellationToken stop) => samples.Add((load, way.Name, await SampleAsync(load, way, stop)));
                }
            }

            Console.WriteLine($"{_time.GetElapsedTime(start):mm\\:ss}  round {round} of {plan.Rounds}");
        }

        return samples.ToLookup(entry => (entry.Load, entry.Way), entry => entry.Sample);

        T[] Shuffle<T>(IEnumerable<T> items)
        {
            T[] order = [.. items];
            random.Shuffle(order);
            return order;
        }
    }

    private static async Task<DatabaseSample> SampleAsync(DatabaseLoad load, RunningTarget way, CancellationToken cancellationToken)
    {
        way.ThrowIfExited();
        // sshd does its work in children, which last as long as the tunnel.
        var families = way.Processes.ToDictionary(process => process.Name, process => ProcessUsage.ListFamily(process.Id));
        var before = ReadCpu();
        var rate = await load.RunAsync(way.Port, cancellationToken);
        way.ThrowIfExited();
        return new(rate, ReadCpu().ToDictionary(process => process.Key, process => (process.Value - before[process.Key]) / load.Work));

        Dictionary<string, double> ReadCpu() => families.ToDictionary(family => family.Key, family => family.Value.Sum(id => Libc.ReadCpu(id).TotalSeconds));
    }

    private Task RunStepAsync(string what, Func<CancellationToken, Task> step, CancellationToken cancellationToken) =>
        Steps.RunAsync(what, step, StepTimeout, () => _ways.Select(way => way.LastLines()), _time, cancellationToken);
}
