using System.Diagnostics;
using System.Globalization;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>
/// Gives half of the cores to the nodes and their balancer, and the others to this process, whose agents and services inherit them.
/// The kernel shares a core among threads, so hundreds of dialing agents would otherwise leave the nodes almost nothing.
/// </summary>
internal sealed class CoreSplit : IAsyncDisposable
{
    private readonly int[] _all;

    private CoreSplit(int[] all) => _all = all;

    /// <summary>The words in front of a command that make it run on the nodes' cores.</summary>
    public string[] NodeLauncher => [Tool.Taskset.Require(), "--cpu-list", string.Join(',', OfNodes)];

    private int[] OfNodes => _all[..(_all.Length / 2)];

    private int[] OfAgents => _all[(_all.Length / 2)..];

    /// <summary>Moves this process to the agents' cores until the result is disposed. Returns null if there is only one core.</summary>
    public static async Task<CoreSplit?> CreateAsync()
    {
        using var own = Process.GetCurrentProcess();
        var mask = (long)own.ProcessorAffinity;
        var split = new CoreSplit([.. Enumerable.Range(0, 64).Where(core => (mask & (1L << core)) != 0)]);
        if (split.OfNodes.Length == 0)
            return null;
        await MoveAsync(split.OfAgents);
        return split;
    }

    /// <summary>How many seconds the average core of each side has been idle since the machine's start.</summary>
    public (double Nodes, double Agents) ReadIdleSeconds()
    {
        const int IdleField = 4, DiskWaitField = 5;
        const double TicksPerSecond = 100;
        var lines = File.ReadLines("/proc/stat").Select(line => line.Split(' ')).ToDictionary(fields => fields[0]);
        return (OfNodes.Average(IdleOf), OfAgents.Average(IdleOf));

        double IdleOf(int core) => lines[$"cpu{core}"][IdleField..(DiskWaitField + 1)].Sum(ticks => long.Parse(ticks, CultureInfo.InvariantCulture))
            / TicksPerSecond;
    }

    /// <summary>How busy the nodes' cores and the agents' have been since <paramref name="idleBefore"/> was read.</summary>
    public string DescribeUse((double Nodes, double Agents) idleBefore, TimeSpan elapsed)
    {
        var idle = ReadIdleSeconds();
        var nodes = 1 - ((idle.Nodes - idleBefore.Nodes) / elapsed.TotalSeconds);
        var agents = 1 - ((idle.Agents - idleBefore.Agents) / elapsed.TotalSeconds);
        return $"{100 * nodes:0} %, {100 * agents:0} %";
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await MoveAsync(_all);

    private static async Task MoveAsync(int[] cores)
    {
        string[] arguments = ["--all-tasks", "--cpu-list", "--pid", string.Join(',', cores), $"{Environment.ProcessId}"];
        // taskset fails if a thread ends while it runs.
        if ((await Tool.Taskset.RunAsync(arguments, CancellationToken.None)).ExitCode != 0)
            (await Tool.Taskset.RunAsync(arguments, CancellationToken.None)).Succeeded();
    }
}
