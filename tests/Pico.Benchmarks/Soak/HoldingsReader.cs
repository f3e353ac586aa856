using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks.Soak;

/// <summary>What a process holds at rest.</summary>
/// <param name="Name">The program.</param>
/// <param name="Memory">In MiB: a node's live heap, or the anonymous resident memory of an agent or the sidecar, less <c>Native</c>. Both follow a full collection.</param>
/// <param name="Native">In MiB: what it has from <c>malloc</c>, such as the state of TLS.</param>
/// <param name="Peak">Its highest resident memory so far, in MiB.</param>
/// <param name="Descriptors">Its open descriptors.</param>
/// <param name="Threads">Its threads.</param>
/// <param name="Series">The series of its metrics, without those of deleted customers.</param>
internal sealed record Holdings(string Name, double Memory, double Native, double Peak, int Descriptors, int Threads, int Series)
{
    /// <summary>How many of the sidecar's descriptors are tunnels; 0 for other processes.</summary>
    public int Tunnels { get; init; }

    /// <summary>How many of the pool's connections pass through a node; 0 for other processes. Its <see cref="Memory"/> excludes them.</summary>
    public int Connections { get; init; }

    /// <inheritdoc/>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Name,-10} {Memory,6:0.0} MiB, native {Native,4:0.0}, peak {Peak,3:0}, {Descriptors,4} descriptors, {Threads,2} threads, {Series,5} series")
        + (Tunnels > 0 ? $", {Tunnels} tunnels" : "")
        + (Connections > 0 ? $", {Connections} connections" : "");
}

/// <summary>Measures the processes that run all year.</summary>
internal sealed partial class HoldingsReader(SoakContext context, SoakNode node, SoakSidecar sidecar, StandingAgents agents)
{
    private const double Mebibyte = 1 << 20;

    /// <summary>
    /// What an idle connection takes of a node's heap, from heap dumps and rounded down. Chance decides how much of the pool passes through one node,
    /// and that alone can exceed the margin for growth, or hide a leak.
    /// </summary>
    private const int ConnectionBytes = 5 << 10;

    /// <summary>What a first window takes of a node's pool.</summary>
    private const int FirstWindowShare = (256 - 16) << 10;

    private const string HeldGauge = "pico_memory_held_bytes";

    // The plan's reservations, rounded up. The largest connection is a forwarder's tunnel with TLS.
    private const int ConnectionReservation = 400 << 10;
    private const int RelayedReservation = 88 << 10;
    private const int AgentReservation = 64 << 10;
    private const int BlocksOfAConnection = 64 << 10;

    /// <summary>The balancer's checks, and tunnels that are resumed through this server.</summary>
    private const int OtherAgentConnections = 8;

    /// <summary>An agent or a sidecar collects by itself when it has been idle for 2 s, and needs up to two polls to notice that.</summary>
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(6);

    /// <summary>Lets them come to rest, and measures them. Throws if one has ever been above its memory limit.</summary>
    public async Task<IReadOnlyList<Holdings>> ReadAsync()
    {
        await context.DelayAsync(Rest);
        List<Holdings> all = [await ReadNodeAsync(), Read(sidecar.Program, metrics: "") with { Tunnels = sidecar.CountTunnels() }];
        foreach (var agent in agents.Lasting)
            all.Add(Read(agent, await agents.ReadMetricsAsync(agent)));
        return all;
    }

    /// <summary>The resident part of glibc's arenas. Each but the first is an aligned range of 64 MiB, whose unused end is a mapping without access.</summary>
    private static long ReadMallocBytes(int processId)
    {
        const ulong ArenaSize = 64 << 20;
        var mappings = Mapping().Matches(File.ReadAllText($"/proc/{processId}/smaps"));
        return mappings.Zip(mappings.Skip(1)).Where(pair => IsArena(pair.First, pair.Second))
            .Sum(pair => 1024 * long.Parse(pair.First.Groups["resident"].Value, CultureInfo.InvariantCulture));

        static bool IsArena(Match used, Match next) => used.Value.Contains("[heap]", StringComparison.Ordinal)
            || (Address(used, "start") % ArenaSize == 0 && Address(next, "end") == Address(used, "start") + ArenaSize);

        static ulong Address(Match mapping, string group) => Convert.ToUInt64(mapping.Groups[group].Value, 16);
    }

    [GeneratedRegex(@"^(?<start>[0-9a-f]+)-(?<end>[0-9a-f]+) .*?^Rss: +(?<resident>\d+)", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Mapping();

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
        // pico_endpoint_in_flight leaves out a session that has resumed before its agent's new route was known.
        var clients = (int)JsonNode.Parse(await node.ReadAsync("/status/connections?limit=1"))!["matching"]!;
        var streams = clients + (MetricsPage.Sum(metrics, "pico_streams") ?? 0);
        CheckWindows(metrics, streams);
        CheckPlan(metrics, streams);
        var live = FullCollection.ReadLiveBytes(metrics) ?? throw new BenchmarkException($"{node.Program.Name} has no metrics of its heap.");
        // Buffer pools keep the size of their highest peak, up to a limit. A leaked buffer is not among these.
        live -= MetricsPage.Sum(metrics, "pico_node_unused_buffer_bytes") ?? 0;
        // Any connections beyond the pool have leaked, and must count.
        var connections = (int)Math.Min(WorkerPool.Size, clients + (MetricsPage.Sum(metrics, "pico_relays") ?? 0));
        return Read(node.Program, metrics) with { Memory = (live - (connections * ConnectionBytes)) / Mebibyte, Connections = connections };
    }

    /// <summary>At rest, a stream holds at most its first window. A forwarded connection has a second stream, in the sidecar's tunnel.</summary>
    private void CheckWindows(string metrics, double streams)
    {
        var held = MetricsPage.Sum(metrics, "pico_tunnel_window_held_bytes") ?? 0;
        if (held > streams * FirstWindowShare)
            throw new BenchmarkException($"{node.Program.Name} holds {held} bytes of its pool of windows for {streams} idle streams.");
    }

    /// <summary>The plan's counters must be back at what the open connections, streams and tunnels account for. Each leak would take room for good.</summary>
    private void CheckPlan(string metrics, double streams)
    {
        var connections = Sum("pico_connections");
        Check("clients", (connections * ConnectionReservation) + (streams * RelayedReservation));
        Check("agents", (Sum("pico_tunnels") + OtherAgentConnections) * AgentReservation);
        Check("pools", 2 * streams * RelayedReservation); // up to half of a pool's capacity is spare
        Check("uploads", 0);
        Check("blocks", connections * BlocksOfAConnection);

        double Sum(string name) => MetricsPage.Sum(metrics, name) ?? 0;

        void Check(string part, double most)
        {
            var line = metrics.Split('\n').Where(static line => line.StartsWith(HeldGauge, StringComparison.Ordinal))
                .FirstOrDefault(line => line.Contains($"part=\"{part}\"", StringComparison.Ordinal));
            var held = MetricsPage.Sum(line ?? "", HeldGauge) ?? throw new BenchmarkException($"{node.Program.Name} has no gauge for the part '{part}'.");
            if (held > most)
                throw new BenchmarkException($"{node.Program.Name} holds {held} bytes of its memory plan for {part} at rest, where {most} would do.");
        }
    }

    private Holdings Read(SoakProgram program, string metrics)
    {
        var usage = ProcessUsage.Read(program.ProcessId);
        if (usage.PeakResidentBytes > program.MemoryLimit)
            throw new BenchmarkException($"{program.Name} has had {usage.PeakResidentBytes >> 20} MiB, and its limit is {program.MemoryLimit >> 20} MiB.");
        var series = metrics.Split('\n').Count(line => line is [not '#', ..] && TrialCustomers.FindNumber(line) is null);
        var native = ReadMallocBytes(program.ProcessId) / Mebibyte;
        // Native memory swings by several MiB as malloc's arenas fragment, and has its own margin for that.
        var retained = (usage.AnonymousBytes / Mebibyte) - native;
        return new(program.Name, retained, native, usage.PeakResidentBytes / Mebibyte, Count("fd"), Count("task"), series);

        int Count(string folder) => Directory.GetFileSystemEntries($"/proc/{program.ProcessId}/{folder}").Length;
    }
}
