using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Customer;

/// <summary>One row on one way, in one round.</summary>
/// <param name="Milliseconds">How long the client has waited.</param>
/// <param name="Detail">What the log says beside that.</param>
internal sealed record CustomerSample(double Milliseconds, string Detail)
{
    /// <summary>The median of a few times.</summary>
    public static CustomerSample Of(IReadOnlyList<double> times) => new(Median.Of(times), $"of {string.Join(", ", times.Select(time => $"{time:0}"))}");
}

/// <summary>Something that a client asks of a distant database: one row of the table.</summary>
/// <param name="Name">As given to <c>--only</c>.</param>
/// <param name="Title">What the tables call it.</param>
/// <param name="Shape">The line.</param>
internal abstract record CustomerCase(string Name, string Title, LineShape Shape)
{
    private const int RoundTripMilliseconds = 80;

    /// <summary>How many connections are open when it begins.</summary>
    public virtual int Connections => 1;

    /// <summary>Every case, in the order of the table.</summary>
    public static CustomerCase[] CreateAll(bool isQuick)
    {
        var (fast, divisor) = (new LineShape(RoundTripMilliseconds, 500), isQuick ? 10 : 1);
        return
        [
            new ConnectCase(fast, Repeats: isQuick ? 1 : 3),
            new PauseCase(fast, Repeats: isQuick ? 1 : 5),
            new DumpCase("customer-dump", fast, new(300 / divisor)),
            new LoadCase(fast, new(100 / divisor)),
            new BesideDumpCase(new(RoundTripMilliseconds, 20), TimeSpan.FromSeconds(8) / divisor),
            new DumpCase("customer-loss", new(RoundTripMilliseconds, 100, LossPercent: 0.1), new(30 / divisor)),
            new ClientsCase(new(RoundTripMilliseconds, 100, LossPercent: 1), QueriesOfEach: 30 / divisor),
        ];
    }

    /// <summary>Writes the files that it needs, once for the whole run.</summary>
    public virtual void Prepare(Workspace workspace)
    {
    }

    /// <summary>Measures one way, and checks the answers. All ways run at once, except for the work that they do in <paramref name="turns"/>.</summary>
    public abstract Task<CustomerSample> MeasureAsync(CustomerSite site, Turns turns, CancellationToken cancellationToken);

    /// <summary>Measures <paramref name="count"/> times, one after the other.</summary>
    protected static async Task<double[]> RepeatAsync(int count, Func<Task<double>> measure)
    {
        var times = new double[count];
        for (var i = 0; i < count; i++)
            times[i] = await measure();
        return times;
    }
}
