using System.Security.Cryptography;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.Clusters;

/// <summary>What 100 and 1,000 PicoWorkloadClusters cost a server, compared with one.</summary>
internal static class ClusterPart
{
    private const int HandshakesPerRound = 200;
    private const int RefusalsPerRound = 200;
    private const double MaxGrowth = 1.2;
    private const double MaxKibibytes = 30;

    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellationToken)
    {
        var count = context.Sizes.WorkloadClusters;
        context.Say($"generating {count:N0} RSA keys, which takes minutes");
        var now = context.Time.GetUtcNow();
        Store[] stores = [.. ParallelEnumerable.Range(0, count).WithCancellation(cancellationToken).Select(_ => CreateStore(now))];
        List<ScaleFigure> figures = [await CountParsesAsync(context, stores, cancellationToken)];

        await using var one = new WatchingServer(context, stores[..1]);
        await using var some = new WatchingServer(context, stores[..(count / 10)]);
        await using var all = new WatchingServer(context, stores);
        WatchingServer[] servers = [one, some, all];
        foreach (var server in servers)
        {
            await server.StartAsync("info", cancellationToken);
            var longest = TimeSpan.Zero;
            var cpu = await server.MeasureAsync(1, async each => longest = await each.ApplyAsync(cancellationToken));
            figures.Add(ScaleFigure.AtMost($"longest wait for one of {server.Count:N0} new resources", longest.TotalSeconds, 2, null, "0.000", " s"));
            figures.Add(new("CPU for each, with its first token", $"{cpu / server.Count / 1000:N1} ms"));
        }

        var unknown = CreateStore(now).Token;
        var withoutKeyId = CreateStore(now, hasKeyId: false).Token;
        string[][] rows =
        [
            await CompareAsync("CPU to accept a tunnel", HandshakesPerRound, server => server.HandshakeAsync(cancellationToken)),
            await CompareAsync("CPU to refuse a token with an unknown `kid`", RefusalsPerRound, server => server.RefuseAsync(unknown, cancellationToken)),
            await CompareAsync("CPU to refuse a token without a `kid`", RefusalsPerRound, server => server.RefuseAsync(withoutKeyId, cancellationToken)),
            ["Private memory", .. servers.Select(server => $"{server.Bytes / 1024.0 / 1024:N0} MiB")],
        ];
        figures.Add(ScaleFigure.AtMost("memory per resource", (all.Bytes - one.Bytes) / 1024.0 / (count - 1), MaxKibibytes, null, "0.0", " KiB"));
        var ran = $"Three servers with 1, {some.Count:N0} and {count:N0} resources, each with its own RSA key of 2,048 bits, which has verified a token. "
            + $"The servers take turns in {WatchingServer.Rounds} rounds, and the median of their CPU counts. A handshake is TLS, token and WebSocket upgrade, "
            + "by each cluster in turn. Memory is private memory at the end.";
        return new(ran, figures) { Summary = MarkdownTable.Of(["Workload clusters", .. servers.Select(server => $"{server.Count:N0}")], rows) };

        async Task<string[]> CompareAsync(string what, int times, Func<WatchingServer, Task> step)
        {
            context.Say(what);
            var costs = await WatchingServer.MeasureInTurnsAsync(times, [.. servers.Select(server => (server, step))]);
            foreach (var (server, cost) in servers.Zip(costs).Skip(1))
                figures.Add(ScaleFigure.AtMost($"{what}: {server.Count:N0} against 1", cost / costs[0], MaxGrowth, null, "0.00", " ×"));
            return [what, .. costs.Select(cost => $"{cost:N0} µs")];
        }
    }

    // On a server of its own, because the debug log costs CPU.
    private static async Task<ScaleFigure> CountParsesAsync(ScaleContext context, Store[] stores, CancellationToken cancellationToken)
    {
        var parses = 0;
        var counted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var server = new WatchingServer(context with { OnNodeLine = Count }, stores);
        await server.StartAsync("debug", cancellationToken);
        await server.ApplyAsync(cancellationToken);
        await counted.Task.WaitAsync(TimeSpan.FromSeconds(30), context.Time, cancellationToken);
        return ScaleFigure.AtMost($"keys parsed while {stores.Length:N0} resources were applied one by one", parses, stores.Length, null, "N0", "");

        void Count(string node, string line)
        {
            if (line.Contains("keys for PicoWorkloadCluster", StringComparison.Ordinal) && Interlocked.Increment(ref parses) == stores.Length)
                counted.SetResult();
        }
    }

    private static Store CreateStore(DateTimeOffset now, bool hasKeyId = true)
    {
        using var key = RSA.Create(2048);
        var signer = hasKeyId ? new ClusterSigner(key) : new ClusterSigner(key) { KeyId = null };
        return new(signer.Jwks, signer.Sign(now));
    }
}
