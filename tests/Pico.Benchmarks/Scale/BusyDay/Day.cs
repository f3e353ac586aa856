using Pico.Benchmarks.Scale.Fleet;

namespace Pico.Benchmarks.Scale.BusyDay;

/// <summary>What happened at one server.</summary>
/// <param name="Traffic">The calls of each bystander.</param>
internal sealed record Day(IReadOnlyDictionary<Bystander, Calls> Traffic)
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestFill = TimeSpan.FromMinutes(1);

    /// <summary>The mean share of the clients' memory that was held after the server had filled.</summary>
    public double Fullness { get; private init; }

    /// <summary>True if more visitors came than the server kept.</summary>
    public bool HasOverflowed { get; private init; }

    /// <summary>The clients of each hung service.</summary>
    public IReadOnlyList<HungClients> Hung { get; private init; } = [];

    /// <summary>How many connections the strangers opened.</summary>
    public int StrangerConnections { get; private init; }

    /// <summary>The most resident memory that the server had, in bytes.</summary>
    public long PeakBytes { get; private init; }

    /// <summary>Runs each bystander by itself.</summary>
    public static async Task<Day> RunAloneAsync(ScaleContext context, DaySize size, CancellationToken cancellationToken)
    {
        await using var server = new BusyServer(context, size);
        await server.StartAsync([], cancellationToken);
        Dictionary<Bystander, Calls> traffic = [];
        foreach (var bystander in Bystander.All)
        {
            using var stop = Deadline.After(context.Sizes.BusyTime / 2, context.Time, cancellationToken);
            traffic[bystander] = await bystander.RunAsync(new(server, new(server, fillsServer: false), stop.Token, cancellationToken));
        }

        return new(traffic);
    }

    /// <summary>Runs all bystanders at once, beside strangers and the <paramref name="services"/> that hang.</summary>
    public static async Task<Day> RunBusyAsync(ScaleContext context, DaySize size, IReadOnlyList<HungService> services, CancellationToken cancellationToken)
    {
        await using var server = new BusyServer(context, size);
        await server.StartAsync(services, cancellationToken);
        await using var strangers = new SilentStrangers(BusyServer.Upstream, server.Line.Cloud, context.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var visitors = new Visitors(server, fillsServer: true);
        HungClients[] hung = [.. services.Select(service => new HungClients(server, service, size.RushPerSecond / 2 / services.Count))];
        var hanging = Task.WhenAll(hung.Select(clients => clients.RunAsync(stop.Token)));
        Dictionary<Bystander, Task<Calls>> running = [];
        List<double> fullness = [];
        try
        {
            _ = Start(Bystander.All.Where(one => !one.WaitsUntilFull), stop.Token);
            await WaitUntilFullAsync(server, visitors, hung, cancellationToken);
            context.Say($"{hung.Sum(clients => clients.Waiting):N0} requests wait");

            // The day lasts until the last upload has ended, so that none ends at an empty server.
            using var measured = Deadline.After(context.Sizes.BusyTime, context.Time, stop.Token);
            for (var late = Start(Bystander.All.Where(one => one.WaitsUntilFull), measured.Token); !late.IsCompleted;)
            {
                fullness.Add(await server.ReadFullnessAsync(cancellationToken));
                await Task.WhenAny(late, Task.Delay(Second, context.Time, cancellationToken));
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll([hanging, .. running.Values]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        server.Node.ThrowIfExited();
        return new(running.Keys.Zip(await Task.WhenAll(running.Values)).ToDictionary())
        {
            Fullness = fullness.Average(),
            HasOverflowed = visitors.HasOverflowed,
            Hung = hung,
            StrangerConnections = strangers.Connections,
            PeakBytes = server.Node.ReadUsage().PeakResidentBytes,
        };

        Task Start(IEnumerable<Bystander> bystanders, CancellationToken end) =>
            Task.WhenAll(bystanders.Select(one => running[one] = one.RunAsync(new(server, visitors, end, cancellationToken))));
    }

    // It gives up after a while. The day's controls then show what is missing.
    private static async Task WaitUntilFullAsync(BusyServer server, Visitors visitors, HungClients[] hung, CancellationToken cancellationToken)
    {
        for (var start = server.Time.GetTimestamp(); server.Time.GetElapsedTime(start) < LongestFill;)
        {
            var before = hung.Sum(clients => clients.Waiting);
            await Task.Delay(Second, server.Time, cancellationToken);
            server.Node.ThrowIfExited();

            // The first refusal can come while idle connections are still giving way.
            var isSteady = hung.Sum(clients => clients.Waiting) <= before * 1.05;
            if (isSteady && visitors.HasOverflowed && hung.All(clients => clients.Refused > 0))
                return;
        }
    }
}
