namespace Pico.Benchmarks.Database;

/// <summary>pgbench's clients each select one row at a time.</summary>
internal sealed record QueryLoad(string Title, double MaxCpu, int Clients, int QueriesOfEach) : DatabaseLoad(Title, MaxCpu)
{
    /// <summary>Each query has a connection of its own.</summary>
    public bool Reconnects { get; init; }

    /// <inheritdoc/>
    public override double Work => Clients * QueriesOfEach;

    /// <inheritdoc/>
    public override Task PrepareAsync(int port, CancellationToken cancellationToken) =>
        Postgres.RunPgbenchAsync(port, ["--initialize", "--quiet", "--unlogged-tables"], cancellationToken);

    /// <inheritdoc/>
    public override async Task<double> RunAsync(int port, CancellationToken cancellationToken)
    {
        string[] arguments = ["--no-vacuum", "--select-only", $"--client={Clients}", $"--transactions={QueriesOfEach}"];
        var output = await Postgres.RunPgbenchAsync(port, Reconnects ? [.. arguments, "--connect"] : arguments, cancellationToken);
        Expect(Work, output, @"actually processed: (\d+)");
        return ReadNumber(output, @"^tps = ([\d.]+)");
    }

    /// <inheritdoc/>
    public override string FormatRate(double rate) => FormattableString.Invariant($"{rate:N0}/s");

    /// <inheritdoc/>
    public override string FormatCpu(double seconds) => FormattableString.Invariant($"{seconds * 1e6:N0} µs");
}
