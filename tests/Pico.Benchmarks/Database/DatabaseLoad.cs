using System.Globalization;
using System.Text.RegularExpressions;

namespace Pico.Benchmarks.Database;

/// <summary>
/// What a client asks of the database in one round. Each way gets the same work, and not the same time.
/// Otherwise a way that connects slowly would spread the CPU of connecting over fewer queries.
/// </summary>
/// <param name="Title">What the tables call it.</param>
/// <param name="MaxCpu">The goal for the CPU through one node, as a ratio to SSH's.</param>
internal abstract record DatabaseLoad(string Title, double MaxCpu)
{
    /// <summary>Every load, in the order of the tables. Each takes about a second, divided by <paramref name="divisor"/>.</summary>
    public static DatabaseLoad[] CreateAll(Workspace workspace, int divisor) =>
    [
        new QueryLoad("queries, 1 client", 1.05, Clients: 1, QueriesOfEach: 2_000 / divisor),
        new QueryLoad("queries, 16 clients", 0.7, Clients: 16, QueriesOfEach: 500 / divisor),
        new QueryLoad("new connections", 0.9, Clients: 1, QueriesOfEach: 40 / divisor) { Reconnects = true },
        new CopyLoad("dump", 1.05, Rows: 30_000 / divisor, Source: null),
        new CopyLoad("load", 1.05, Rows: 30_000 / divisor, Source: Path.Combine(workspace.Temporary, "rows")),
    ];

    /// <summary>How much work a round is: queries, or bytes.</summary>
    public abstract double Work { get; }

    /// <summary>Makes the tables and files that it needs, by the database's own port.</summary>
    public abstract Task PrepareAsync(int port, CancellationToken cancellationToken);

    /// <summary>Does the work through a port, checks that all of it was done, and gives the work per second.</summary>
    public abstract Task<double> RunAsync(int port, CancellationToken cancellationToken);

    /// <summary>Writes work per second, with its unit.</summary>
    public abstract string FormatRate(double rate);

    /// <summary>Writes seconds of CPU for each unit of work, with their unit.</summary>
    public abstract string FormatCpu(double seconds);

    /// <summary>The number that the first group of <paramref name="pattern"/> finds in a client's output.</summary>
    protected double ReadNumber(string output, string pattern) => Regex.Match(output, pattern, RegexOptions.Multiline) is { Success: true } found
        ? double.Parse(found.Groups[1].Value, CultureInfo.InvariantCulture)
        : throw new BenchmarkException($"The client of '{Title}' wrote nothing that matches {pattern}:\n{output}");

    /// <summary>Throws unless the number that <paramref name="pattern"/> finds is <paramref name="expected"/>.</summary>
    protected void Expect(double expected, string output, string pattern)
    {
        if (ReadNumber(output, pattern) != expected)
            throw new BenchmarkException($"The client of '{Title}' should have counted {expected}:\n{output}");
    }
}
