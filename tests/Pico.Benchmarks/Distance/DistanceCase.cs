using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Distance;

/// <summary>One load on one kind of line, measured directly and through Pico at the same time.</summary>
/// <param name="Name">As given to <c>--only</c>. Its first word names its group.</param>
/// <param name="Shape">The line.</param>
internal abstract record DistanceCase(string Name, LineShape Shape)
{
    /// <summary>Every case, in the order of the table.</summary>
    public static IReadOnlyList<DistanceCase> All { get; } =
    [
        new IdleCase(Transfer.Download),
        new IdleCase(Transfer.Upload),
        .. new[] { 0.5, 2, 20 }.SelectMany(megabits => new BesideCase[]
        {
            new(megabits, Transfer.Download, 1), new(megabits, Transfer.Download, 8), new(megabits, Transfer.Upload, 1),
        }),
        new LossCase(8, 1),
        new LossCase(1, 3),
        new LossCase(8, null) { WithoutBbr = true },
        new LossCase(1, null) { WithoutBbr = true },
        new SharedCase(new(40, 10, QueueMilliseconds: 20), Transfer.Download, IsPicoFirst: false),
        new SharedCase(new(40, 10, QueueMilliseconds: 20), Transfer.Upload, IsPicoFirst: true),
        new SharedCase(new(40, 10, QueueMilliseconds: 100), Transfer.Upload, IsPicoFirst: false),
        new SharedCase(new(40, 10, QueueMilliseconds: 300), Transfer.Download, IsPicoFirst: true),
        new SharedCase(new(40, 50, QueueMilliseconds: 20), Transfer.Download, IsPicoFirst: true),
        new SharedCase(new(40, 50, QueueMilliseconds: 20), Transfer.Upload, IsPicoFirst: false),
        new SharedCase(new(40, 50, QueueMilliseconds: 100), Transfer.Upload, IsPicoFirst: true),
        new SharedCase(new(40, 50, QueueMilliseconds: 300), Transfer.Download, IsPicoFirst: false),
        new LimitCase(Transfer.Download, 1),
        new LimitCase(Transfer.Download, 50),
        new LimitCase(Transfer.Upload, 1),
        new LimitCase(Transfer.Upload, 50),
        .. new LineShape[] { new(50, 2), new(150, 20), new(150, 100) }.SelectMany(shape => new CleanCase[]
        {
            new(shape, Transfer.Download), new(shape, Transfer.Upload),
        }),
    ];

    public string Group => Name.Split('-')[0];

    /// <summary>The kernel refuses BBR, whatever the run says.</summary>
    public bool WithoutBbr { get; init; }

    /// <summary>About how many Mbit/s both routes carry together. The case's CPU grows with that.</summary>
    public virtual double Traffic => 2 * Shape.Megabits;

    /// <summary>The Pico that this case measures, in a run with <paramref name="setup"/>.</summary>
    public virtual PicoSetup Measured(PicoSetup setup) => setup with { WithoutBbr = setup.WithoutBbr || WithoutBbr };

    /// <summary>The Pico on the route that <paramref name="setup"/> is compared with; null if that route is direct.</summary>
    public virtual PicoSetup? Reference(PicoSetup setup) => null;

    /// <summary>Measures both routes, and compares them.</summary>
    public abstract Task<Figure[]> RunAsync(Route direct, Route pico, CancellationToken cancellationToken);

    protected static string Word(Transfer transfer) => transfer == Transfer.Upload ? "upload" : "download";

    protected static string Words(Transfer transfer, int count) => $"{count} {Word(transfer)}{(count == 1 ? "" : "s")}";

    /// <summary>How many seconds a transfer takes.</summary>
    protected static async Task<double> TimeAsync(Route route, LineClient client, Transfer transfer, long bytes, CancellationToken cancellationToken)
    {
        var start = route.Time.GetTimestamp();
        await client.TransferAsync(transfer, bytes, cancellationToken);
        return route.Time.GetElapsedTime(start).TotalSeconds;
    }
}
