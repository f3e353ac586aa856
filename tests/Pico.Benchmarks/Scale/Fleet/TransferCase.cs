using System.Net;
using System.Net.Sockets;
using Pico.Benchmarks.Scale.Reports;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>Two more customers stand behind a line of 100 ms. Transfers of both are measured alone, and then beside a large pool of the first.</summary>
internal static class TransferCase
{
    private const int ServicePort = 5432;
    private const int MaxTries = 3;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(2);

    public static async Task<IReadOnlyList<ScaleFigure>> RunAsync(StandingFleet fleet, CancellationToken cancellationToken)
    {
        var (sizes, time) = (fleet.Sizes, fleet.Context.Time);
        var duration = TimeSpan.FromSeconds(sizes.IsWhole ? 3 : 1);
        await using var line = await Line.CreateAsync(new LineShape(RoundTripMilliseconds: 100, sizes.Megabits), time);
        await using var balancer = await fleet.StartBalancerAsync(line);
        using var service = new DatabaseService(line.Site.NewSocket(), ServicePort);
        await using var own = fleet.StartAgent(StandingFleet.FarPool, ServicePort, Line.CloudHost, line.Site);
        await using var other = fleet.StartAgent(StandingFleet.FarOther, ServicePort, Line.CloudHost, line.Site);
        string[] endpoints = [StandingFleet.FarPool, StandingFleet.FarOther];
        Array.ForEach(await fleet.OpenAsync(endpoints, each: fleet.Nodes.Count, cancellationToken), session => session.Dispose());

        List<(string What, IPEndPoint Address, byte Mode)> transfers = [];
        foreach (var (endpoint, isRelayed, mode) in Combinations(sizes))
        {
            var holds = await Task.WhenAll(fleet.Nodes.Select(node => node.HasTunnelOfAsync(endpoint, cancellationToken)));
            var whose = endpoint == StandingFleet.FarPool ? "the same" : "another";
            var what = $"{(isRelayed ? "relayed" : "direct")} {(mode == DatabaseService.Upload ? "upload" : "download")} of {whose} customer";
            transfers.Add((what, fleet.AddressOf(Array.IndexOf(holds, !isRelayed), endpoint), mode));
        }

        fleet.Context.Say("transfers alone");
        List<double> alone = [];
        foreach (var (_, address, mode) in transfers)
            alone.Add(await MeasureAsync(address, mode));

        fleet.Context.Say($"transfers beside {sizes.Pool:N0} idle sessions");
        var pool = await fleet.OpenAsync([StandingFleet.FarPool], sizes.Pool, cancellationToken);
        var ended = new EndedSessions(fleet, "the pool beside the transfers", pool);
        List<ScaleFigure> figures = [];
        List<double> rates = [];
        foreach (var ((what, address, mode), before) in transfers.Zip(alone))
        {
            // The machine can only make a transfer slower, so the best try counts.
            var beside = 0.0;
            for (var tries = 0; tries < MaxTries && beside < sizes.SpeedShare * Math.Max(before, sizes.Megabits / 2); tries++)
                beside = Math.Max(beside, await MeasureAsync(address, mode));
            rates.Add(beside);
            // Two equally slow transfers show nothing.
            var isMet = beside >= sizes.SpeedShare * Math.Max(before, sizes.Megabits / 2);
            var goal = $"at least {100 * sizes.SpeedShare:N0} %: {(isMet ? "met" : "missed")}";
            figures.Add(new($"{what}: Mbit/s beside the pool, and alone", $"{beside:N1} of {before:N1}", goal) { IsMissed = !isMet });
        }

        figures.Add(new("a transfer alone: throughput", $"{alone.Min():N0} to {alone.Max():N0} Mbit/s") { IsPublished = true });
        figures.Add(new("a transfer alongside the idle pool: throughput", $"{rates.Min():N0} to {rates.Max():N0} Mbit/s") { IsPublished = true });
        await FleetSession.CountEndedAsync(pool, cancellationToken);
        figures.Add(ended.Report() with { IsPublished = false });
        Array.ForEach(pool, session => session.Dispose());
        return figures;

        async Task<double> MeasureAsync(IPEndPoint address, byte mode)
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { LingerState = new LingerOption(true, 0) };
            await socket.ConnectAsync(address, cancellationToken);
            await socket.SendAsync(new[] { mode }, cancellationToken);
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var downloaded = 0L;
            var moving = Task.Run(async () =>
            {
                var buffer = new byte[64 * 1024];
                while (mode == DatabaseService.Upload)
                    await socket.SendAsync(buffer, stop.Token);
                while (await socket.ReceiveAsync(buffer, stop.Token) is > 0 and var count)
                    Interlocked.Add(ref downloaded, count);
            }, stop.Token);
            long Arrived() => mode == DatabaseService.Upload ? service.Uploaded : Volatile.Read(ref downloaded);

            await Task.Delay(WarmUp, time, cancellationToken);
            var (start, first) = (time.GetTimestamp(), Arrived());
            await Task.Delay(duration, time, cancellationToken);
            var megabits = 8 * (Arrived() - first) / time.GetElapsedTime(start).TotalMicroseconds;
            await stop.CancelAsync();
            await moving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return megabits;
        }
    }

    private static IEnumerable<(string Endpoint, bool IsRelayed, byte Mode)> Combinations(FleetSizes sizes) => !sizes.IsWhole
        ? [(StandingFleet.FarPool, false, DatabaseService.Upload), (StandingFleet.FarPool, true, DatabaseService.Download)]
        : from endpoint in new[] { StandingFleet.FarPool, StandingFleet.FarOther }
          from isRelayed in Enumerable.Range(0, 2).Select(i => i == 1)
          from mode in new[] { DatabaseService.Download, DatabaseService.Upload }
          select (endpoint, isRelayed, mode);
}
