namespace Pico.Benchmarks.Customer;

/// <summary>Rows that both the database and the benchmark can generate. Each begins with its number, so that a row in the wrong place shows.</summary>
/// <param name="Megabytes">The size of all rows, with their line breaks.</param>
internal sealed record NumberedRows(int Megabytes)
{
    /// <summary>Long rows keep the database's own work small.</summary>
    private const int RowBytes = 4_000;
    private const int First = 10_000_000, Digits = 8;

    private static readonly string Filling = new('x', RowBytes - Digits - 1);

    /// <summary>How many rows there are.</summary>
    public int Count => Megabytes * (1_000_000 / RowBytes);

    /// <summary>The query that generates them.</summary>
    public string Query => $"select generate_series({First}, {First + Count - 1}) || repeat('x', {Filling.Length})";

    /// <summary>The query that counts how many of them are intact in the table <c>sink</c>.</summary>
    public string CountQuery =>
        $"select count(distinct number) from (select left(line, {Digits})::int as number from sink"
        + $" where substr(line, {Digits + 1}) = repeat('x', {Filling.Length})) intact where number between {First} and {First + Count - 1}";

    /// <summary>Generates them.</summary>
    public IEnumerable<string> Generate() => Enumerable.Range(First, Count).Select(number => $"{number}{Filling}");

    /// <summary>The file that <see cref="Write"/> makes.</summary>
    public string PathIn(Workspace workspace) => Path.Combine(workspace.Temporary, $"rows-{Megabytes}");

    /// <summary>Writes their file through to the disk, so that the kernel does not do that during a measurement.</summary>
    public void Write(Workspace workspace)
    {
        using var file = File.Create(PathIn(workspace), bufferSize: 1 << 20);
        using var writer = new StreamWriter(file);
        foreach (var row in Generate())
            writer.WriteLine(row);
        writer.Flush();
        file.Flush(flushToDisk: true);
    }
}
