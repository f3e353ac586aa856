namespace Pico.Benchmarks.Database;

/// <summary>psql copies rows from the file <paramref name="Source"/> into the database. Without a file, it copies rows out of the database.</summary>
internal sealed record CopyLoad(string Title, double MaxCpu, int Rows, string? Source) : DatabaseLoad(Title, MaxCpu)
{
    /// <summary>With its line break. Long rows keep the database's own work small.</summary>
    private const int RowBytes = 4_000;

    /// <inheritdoc/>
    public override double Work => (double)Rows * RowBytes;

    /// <inheritdoc/>
    public override async Task PrepareAsync(int port, CancellationToken cancellationToken)
    {
        if (Source is null)
            return;
        await File.WriteAllLinesAsync(Source, Enumerable.Repeat(new string('x', RowBytes - 1), Rows), cancellationToken);
        await Postgres.RunPsqlAsync(port, ["create unlogged table sink (line text compression lz4)"], cancellationToken);
    }

    /// <inheritdoc/>
    public override async Task<double> RunAsync(int port, CancellationToken cancellationToken)
    {
        string[] commands = Source is null
            ? [@"\timing on", $@"\copy (select repeat('x', {RowBytes - 1}) from generate_series(1, {Rows})) to program 'wc -c'"]
            : ["truncate sink", @"\timing on", $@"\copy sink from '{Source.Replace("'", "''", StringComparison.Ordinal)}'"];
        var output = await Postgres.RunPsqlAsync(port, commands, cancellationToken);
        Expect(Rows, output, @"^COPY (\d+)$");
        if (Source is null)
            Expect(Work, output, @"^(\d+)$");
        return Work / (ReadNumber(output, @"^Time: ([\d.]+) ms") / 1e3);
    }

    /// <inheritdoc/>
    public override string FormatRate(double rate) => FormattableString.Invariant($"{rate / 1e6:N0} MB/s");

    /// <inheritdoc/>
    public override string FormatCpu(double seconds) => FormattableString.Invariant($"{seconds * 1e9:0.0} s/GB");
}
