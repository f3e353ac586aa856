namespace Pico.Benchmarks.Scale.Roll;

/// <summary>The size and the pace of the rolling updates.</summary>
internal sealed record RollSizes
{
    /// <summary>The customers, each with one agent and one open connection.</summary>
    public int Customers { get; init; } = 1_000;

    /// <summary>How often all servers are replaced.</summary>
    public int Updates { get; init; } = 3;

    /// <summary>The chart's <c>server.minReadySeconds</c>.</summary>
    public int MinReadySeconds { get; init; }
}
