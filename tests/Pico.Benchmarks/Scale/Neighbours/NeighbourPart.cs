using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.Neighbours;

/// <summary>What one site's fault costs the others. Each case has servers of its own.</summary>
internal static class NeighbourPart
{
    /// <summary>The part's name, which chooses all of its cases.</summary>
    public const string Name = "neighbours";

    private const string Http1 = "neighbours-http1", Http2 = "neighbours-http2", Tcp = "neighbours-tcp";
    private const string Tunnels = "neighbours-tunnels", Connections = "neighbours-connections";

    // The default limits would need more processes and ports than one host has.
    private const int MaxTunnels = 20;
    private const int MaxConnections = 1_000;

    private const double MaxSlowdown = 2;
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Measured = TimeSpan.FromSeconds(10);

    /// <summary>After this, the bad site's streams have stalled, or have timed out while they waited for their agent.</summary>
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(15);

    /// <summary>The names by which <c>--only</c> chooses single cases.</summary>
    public static IEnumerable<string> CaseNames => [Http1, Http2, Tcp, Tunnels, Connections];

    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellationToken)
    {
        List<ScaleFigure> figures = [];
        List<string[]> rows = [];
        foreach (var fault in ListFaults(context.Sizes).Where(fault => context.Chosen.Contains(Name) || context.Chosen.Contains(fault.Case)))
        {
            var own = await MeasureAsync(context, fault, cancellationToken);
            var before = context.Baseline is { } baseline ? await MeasureAsync(context with { Pico = baseline }, fault, cancellationToken) : [];
            figures.AddRange(own.Select(figure => figure.Against(before)));
            rows.Add([fault.What, .. figures.TakeLast(own.Length).Select(figure => figure.Value)]);
        }

        return new("Three servers with 2 GiB each, two well-behaved customers, and one that misbehaves.", figures)
        {
            Summary = MarkdownTable.Of(["one site has", "the others' failed calls", "their p99, before and after", "largest server"], rows),
        };
    }

    private static IEnumerable<Fault> ListFaults(ScaleSizes sizes)
    {
        foreach (var count in sizes.StalledStreams)
        {
            yield return new(Http1, $"{count:N0} stalled HTTP/1.1 uploads", [], (_, bad, token) => bad.StartAsync(count, bad.UploadAsync, token));
            yield return new(Http2, $"{count:N0} stalled HTTP/2 uploads", [], (_, bad, token) => bad.StartAsync(count, bad.UploadByHttp2Async, token));
            yield return new(Tcp, $"{count:N0} stalled TCP connections", [], (_, bad, token) => bad.StartAsync(count, bad.WriteAsync, token));
        }

        yield return new(
            Tunnels, $"all {MaxTunnels} tunnels of a server", ["--upstream.max-tunnels", $"{MaxTunnels}"], (scene, _, token) => FillAsync(scene, token));
        yield return new(
            Connections, $"all {MaxConnections:N0} connections of each server", ["--proxy.max-connections", $"{MaxConnections}"],
            (scene, bad, token) => bad.StartAsync(scene.Servers.Count * MaxConnections * 6 / 5, bad.WaitAsync, token));
    }

    // The neighbour's only agent moves to the full server.
    private static async Task FillAsync(Neighbourhood scene, CancellationToken cancellationToken)
    {
        const int Empty = 2;
        for (var i = 0; i < MaxTunnels + 2; i++)
            scene.StartAgent(Neighbourhood.Bad, Empty);
        await scene.Servers[Empty].WaitForMetricAsync("pico_tunnels", MaxTunnels, BackgroundProcess.StartPatience, cancellationToken);
        await scene.MoveAgentAsync(Neighbourhood.Good[1], Empty, cancellationToken);
    }

    private static async Task<ScaleFigure[]> MeasureAsync(ScaleContext context, Fault fault, CancellationToken cancellationToken)
    {
        context.Say(fault.What);
        await using var scene = new Neighbourhood(context);
        await scene.StartAsync(fault.Options, cancellationToken);
        using var traffic = new NeighbourTraffic(scene);
        using var bad = new BadClients(scene);
        await CallAsync(WarmUp);
        var before = await CallAsync(Measured);
        var meanwhile = await traffic.RunAsync(fault.BeginAsync(scene, bad, cancellationToken), cancellationToken);
        var settling = await CallAsync(Settling);
        var after = await CallAsync(Measured);
        scene.Servers.ForEach(server => server.ThrowIfExited());

        double?[] calls = [.. meanwhile, .. settling, .. after];
        var failed = calls.Count(call => call is null);
        var (usual, loaded) = (P99Of(before), P99Of(after));
        var isSlow = !(loaded <= MaxSlowdown * usual);
        var peak = scene.Servers.Max(server => server.ReadUsage().PeakResidentBytes) >> 20;
        return
        [
            new($"{fault.What}: the others' failed calls", $"{failed:N0} of {calls.Length:N0}", Judge("none", failed > 0)) { IsMissed = failed > 0 },
            new($"{fault.What}: their p99", $"{usual:N1} ms, {loaded:N1} ms", Judge($"at most {MaxSlowdown} times", isSlow)) { IsMissed = isSlow },
            new($"{fault.What}: largest server, resident", $"{peak:N0} MiB"),
        ];

        Task<IReadOnlyCollection<double?>> CallAsync(TimeSpan time) => traffic.RunAsync(Task.Delay(time, context.Time, cancellationToken), cancellationToken);
    }

    private static string Judge(string goal, bool isMissed) => $"{goal}: {(isMissed ? "missed" : "met")}";

    private static double P99Of(IEnumerable<double?> calls) =>
        calls.OfType<double>().Order().ToArray() is [_, ..] sorted ? sorted[sorted.Length * 99 / 100] : double.NaN;

    private sealed record Fault(string Case, string What, string[] Options, Func<Neighbourhood, BadClients, CancellationToken, Task> BeginAsync);
}
