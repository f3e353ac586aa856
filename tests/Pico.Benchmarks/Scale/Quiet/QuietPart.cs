using System.Globalization;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Fleet;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Scale.Quiet;

/// <summary>
/// What tunnels cost that carry little or nothing. A baseline's fleet runs after each of the own ones.
/// Beside each other, the two large fleets would overload a small machine.
/// </summary>
internal static class QuietPart
{
    private const string Idle = "idle", Pool = "idle connection pool", Requests = "a request every 10 s";
    private const double MaxPackets = 2, MaxAgentWakeUps = 2;

    /// <summary>A quiet fleet costs what the last release's did, within the noise of such small figures.</summary>
    private const double MaxCpuRatio = 1.25;

    private static readonly string[] Columns =
        ["tunnels", "load per tunnel", "server CPU per tunnel, µs/s", "packets per tunnel, /s", "server wake-ups, /s", "agent wake-ups, /s"];

    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellation)
    {
        var ports = Ports.Free(2);
        await using var web = NginxProcess.StartService(context.Workspace, ports[0]);
        await using var database = DatabaseService.Start(ports[1]);
        List<Row> rows = [];
        string? keyExchange = null;
        foreach (var tunnels in context.Sizes.QuietTunnels)
        {
            var own = await MeasureAsync(context.Pico, tunnels);
            var baseline = context.Baseline is null ? null : await MeasureAsync(context.Baseline, tunnels);
            rows.AddRange(own.Select((row, index) => row with { Baseline = baseline?.ElementAtOrDefault(index) }));
        }

        return new ScaleResult(
            $"One node, and agents with two wss:// tunnels each. A pool has {QuietFleet.SessionsPerTunnel} sessions for each tunnel. "
                + $"Each case is measured for {context.Sizes.Idle.TotalSeconds:N0} s.",
            [.. rows.SelectMany(Goals)])
        {
            Summary = MarkdownTable.Of(Columns, rows.Select(Cells))
                + $"\n{(context.Baseline is null ? "" : "The baseline's figures stand in parentheses. ")}The key exchange was {keyExchange}.",
        };

        async Task<Row[]> MeasureAsync(PicoExecutables pico, int tunnels)
        {
            await using var fleet = new QuietFleet(context with { Pico = pico }, tunnels);
            context.Say($"{tunnels:N0} tunnels connect to {pico.Server}");
            await fleet.StartAsync(ports[0], ports[1], cancellation);
            keyExchange ??= await fleet.ReadKeyExchangeAsync(cancellation);
            return await MeasureCasesAsync(context, fleet, cancellation);
        }
    }

    private static async Task<Row[]> MeasureCasesAsync(ScaleContext context, QuietFleet fleet, CancellationToken cancellation)
    {
        var (duration, settling) = (context.Sizes.Idle, QuietFleet.RequestInterval);
        var idle = await CaseAsync(Idle, settling);

        var sessions = await fleet.OpenPoolAsync(cancellation);
        var pool = await CaseAsync(Pool, context.Sizes.QuietSettling);
        var ended = await fleet.ClosePoolAsync(sessions, cancellation);
        // The fleet is overloaded. Its requests would fail, and end the run without any figure.
        if (ended > 0)
            return [idle, pool with { Ended = ended }];

        var requests = CaseAsync(Requests, settling);
        await Task.WhenAll(requests, fleet.RequestAsync(settling + duration, cancellation));
        return [idle, pool, await requests];

        async Task<Row> CaseAsync(string name, TimeSpan wait)
        {
            var row = new Row(fleet.Tunnels, name, await fleet.MeasureAsync(wait, duration, cancellation));
            context.Say(string.Join(" | ", Cells(row)));
            return row;
        }
    }

    private static IEnumerable<ScaleFigure> Goals(Row row)
    {
        var name = $"{row.Tunnels:N0} tunnels, {row.Case}";
        if (row.Baseline is { } baseline)
        {
            var ratio = row.Cost.NodeMicroseconds / baseline.Cost.NodeMicroseconds;
            yield return ScaleFigure.AtMost($"{name}: the node's CPU against the baseline", ratio, MaxCpuRatio, null, "0.00", " ×");
        }

        if (row.Case == Pool)
            yield return ScaleFigure.AtMost($"{name}: sessions that ended", row.Ended, 0, null, "0", "");
        // A baseline that has lost sessions was not at rest, so the comparison with it says nothing.
        if (row is { Case: Pool, Baseline.Ended: var ended })
            yield return ScaleFigure.AtMost($"{name}: the baseline's sessions that ended", ended, 0, null, "0", "");
        yield return row.Case == Idle
            ? ScaleFigure.AtMost($"{name}: an agent's wake-ups", row.Cost.AgentWakeUps, MaxAgentWakeUps, null, "0.0", "/s")
            : ScaleFigure.AtMost($"{name}: packets for each tunnel", row.Cost.Packets, MaxPackets, null, "0.0", "/s");
    }

    private static string[] Cells(Row row)
    {
        return
        [
            row.Tunnels.ToString("N0", CultureInfo.InvariantCulture), row.Case,
            Both(cost => cost.NodeMicroseconds, "N1"), Both(cost => cost.Packets, "N2"),
            Both(cost => cost.NodeWakeUps, "N0"), Both(cost => cost.AgentWakeUps, "N1"),
        ];

        string Both(Func<QuietCost, double> value, string format) => value(row.Cost).ToString(format, CultureInfo.InvariantCulture)
            + (row.Baseline is null ? "" : $" ({value(row.Baseline.Cost).ToString(format, CultureInfo.InvariantCulture)})");
    }

    private sealed record Row(int Tunnels, string Case, QuietCost Cost, Row? Baseline = null, int Ended = 0);
}
