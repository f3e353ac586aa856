using System.Net;
using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Fleet;
using Pico.Benchmarks.Scale.Processes;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Soak;

namespace Pico.Benchmarks.Scale.Roll;

/// <summary>
/// Rolling updates under a standing fleet of customers. No open connection may be cut, and no new one may fail.
/// <code>
///   worker ── forward ══ HAProxy ══ three servers ══ HAProxy ══ agents, in two processes ── service
///             └────────── half of the cores ─────────────┘
/// </code>
/// </summary>
internal sealed class RollPart(ScaleContext context, ServiceBalancer balancer, ServerDeployment servers)
{
    /// <summary>The part's name.</summary>
    public const string Name = "roll";

    private const int TunnelsPerAgent = 2;

    /// <summary>What docs/sizing.md asks for a thousand agents.</summary>
    private const long ServerMemory = 2L << 30;

    /// <summary>An agent counts the end of a tunnel that is younger than 10 s as a failed attempt. The first pod's start adds the rest.</summary>
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan MetricsInterval = TimeSpan.FromSeconds(3);

    private RollSizes Sizes => context.Sizes.Roll;

    /// <summary>Starts the fleet, and updates its servers.</summary>
    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellationToken)
    {
        await using var cores = context.Sizes.Fleet.IsWhole ? await CoreSplit.CreateAsync() : null;
        using var log = FleetLog.Create(context);
        context = context with { Cores = cores, OnNodeLine = log.RecordNode, NodeEnvironment = ContainerMemory.LimitTo(ServerMemory) };
        context.Say($"the logs of the servers and the sidecar are in {log.FilePath}");

        var sizes = context.Sizes.Roll;
        using var signer = new TokenSigner(context.Time);
        var clientKey = Path.Combine(context.Workspace.Temporary, "workers.pub");
        await File.WriteAllTextAsync(clientKey, signer.PublicKey, cancellationToken);
        var records = CustomerFiles.Write(context.Workspace.Credentials.Folder, sizes.Customers);
        var servicePort = Ports.Free();
        await using var service = DatabaseService.Start(servicePort);
        await using var balancer = await ServiceBalancer.StartAsync(context);
        string[] options = ["--upstream.auth.customers-file", records, "--proxy.auth.public-key-files", clientKey];
        await using var servers = new ServerDeployment(context, balancer, options);
        await servers.StartAsync(cancellationToken);

        context.Say($"{sizes.Customers:N0} agents connect");
        var plan = new HerdPlan([$"wss://{balancer.ForAgents}"], $"tcp://127.0.0.1:{servicePort}", sizes.Customers, TunnelsPerAgent) { AreCustomers = true };
        await using var agents = new AgentHerd(plan, context);
        var part = new RollPart(context, balancer, servers);
        await part.WaitForTunnelsAsync(agents, cancellationToken);

        string[] endpoints = [.. Enumerable.Range(0, sizes.Customers).Select(CustomerFiles.EndpointId)];
        var token = signer.Mint("workers", endpoints, TokenSigner.Lasting);
        await using var sidecar = new WorkerSidecar(context, balancer.ForClients, token, line => log.RecordAgent("sidecar", line));
        var addresses = await sidecar.GetAddressesAsync(endpoints, cancellationToken);
        var sessions = await FleetSession.OpenAsync(addresses, context.Time, cancellationToken);
        try
        {
            List<ScaleFigure[]> updates = [];
            while (updates.Count < sizes.Updates)
            {
                await Task.Delay(Rest, context.Time, cancellationToken);
                log.Begin($"update {updates.Count + 1}");
                updates.Add(await part.MeasureAsync(agents, Array.FindAll(sessions, session => !session.HasEnded), addresses, cancellationToken));
                context.Say(string.Join("; ", updates[^1].Select(figure => $"{figure.What}: {figure.Value}")));
            }

            return part.Summarize(updates);
        }
        finally
        {
            Array.ForEach(sessions, session => session.Dispose());
        }
    }

    private static ScaleFigure CountFailures(string what, Query[] queries, int connections)
    {
        var failed = queries.Count(query => query.HasFailed);
        return ScaleFigure.AtMost(what, failed, 0, null, "N0", "") with { Value = $"{failed:N0} of {connections:N0}" };
    }

    private static string LongestWait(Query[] queries) => $"{queries.Select(query => query.Wait.TotalSeconds).DefaultIfEmpty().Max():N1} s";

    /// <summary>One update. The worker goes on until the old servers have ended and each agent has its tunnels again.</summary>
    private async Task<ScaleFigure[]> MeasureAsync(
        AgentHerd agents, FleetSession[] sessions, IReadOnlyList<IPEndPoint> addresses, CancellationToken cancellationToken)
    {
        balancer.TakeDials();
        var start = context.Time.GetTimestamp();
        var idle = context.Cores?.ReadIdleSeconds();
        var over = new TaskCompletionSource();
        var worker = new WorkerLoad(over.Task, context.Time);
        var querying = worker.UseAsync(sessions, cancellationToken);
        var connecting = worker.ConnectAsync(addresses, cancellationToken);

        var longestDrain = await servers.UpdateAsync(TimeSpan.FromSeconds(Sizes.MinReadySeconds), cancellationToken);
        var duration = context.Time.GetElapsedTime(start);
        var coreUse = idle is { } before ? context.Cores!.DescribeUse(before, duration) : "not measured";
        await WaitForTunnelsAsync(agents, cancellationToken);
        over.SetResult();

        var queries = await querying;
        var connects = await connecting;
        var dials = balancer.TakeDials();
        return
        [
            CountFailures("dropped connections", queries, sessions.Length),
            CountFailures("failed new connections", connects, connects.Length),
            new("longest pause of an open connection", LongestWait(queries)),
            new("longest wait of a new connection", LongestWait(connects)),
            new("connection attempts in the busiest second", $"{dials.DefaultIfEmpty().Max():N0} of {dials.Sum():N0}"),
            new("duration (update, longest drain)", $"{duration.TotalSeconds:N0} s, {longestDrain.TotalSeconds:N0} s"),
            new("CPU utilization (servers, agents)", coreUse),
        ];
    }

    private async Task WaitForTunnelsAsync(AgentHerd agents, CancellationToken cancellationToken)
    {
        var wanted = TunnelsPerAgent * Sizes.Customers;
        var start = context.Time.GetTimestamp();
        while (true)
        {
            agents.ThrowIfExited();
            var tunnels = (await Task.WhenAll(servers.Current.Select(pod => pod.ReadMetricAsync("pico_tunnels", cancellationToken)))).Sum();
            if (tunnels >= wanted)
                return;
            if (context.Time.GetElapsedTime(start) > ConnectTimeout)
                throw new BenchmarkException($"The servers have {tunnels:N0} of {wanted:N0} tunnels.\n{servers.Current[0].LastLines()}");
            await Task.Delay(MetricsInterval, context.Time, cancellationToken);
        }
    }

    private ScaleResult Summarize(List<ScaleFigure[]> updates)
    {
        var figures = updates.SelectMany((update, index) => update.Select(figure => figure with { What = $"update {index + 1}: {figure.What}" }));
        var rows = updates.SelectMany(update => update).GroupBy(figure => figure.What, figure => figure.Value).Select(row => row.Prepend(row.Key).ToArray());
        var table = MarkdownTable.Of(["update", .. Enumerable.Range(1, updates.Count).Select(number => $"{number}")], rows);
        var ran = $"There were {Sizes.Customers:N0} customers, and `server.minReadySeconds` was {Sizes.MinReadySeconds}.";
        return new(ran, [.. figures]) { Summary = $"{table}\n{ran}" };
    }
}
