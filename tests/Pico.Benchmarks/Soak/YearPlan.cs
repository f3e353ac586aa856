namespace Pico.Benchmarks.Soak;

/// <summary>How many events of each kind a run has. They are spread evenly over periods, and the programs are measured after each period.</summary>
internal sealed record YearPlan
{
    /// <summary>A vendor's year.</summary>
    public static YearPlan Whole { get; } = new();

    /// <summary>A few events, in about a minute. No database hangs, since Pico needs nearly three minutes to find that its clients are gone.</summary>
    public static YearPlan Quick { get; } = new()
    {
        Periods = 2,
        SidecarTokens = 240,
        AgentTokens = 40,
        Jobs = 1000,
        Customers = 20,
        Rolls = 2,
        Crashes = 2,
        Certificates = 2,
        AgentRestarts = 6,
        Hangs = 0,
        WaitsForExpiries = false,
    };

    /// <summary>The number of periods, which is even.</summary>
    public int Periods { get; private init; } = 6;

    /// <summary>New tokens for the sidecar, after those that fill its pool.</summary>
    public int SidecarTokens { get; private init; } = 2000;

    /// <summary>New tokens for one agent.</summary>
    public int AgentTokens { get; private init; } = 2000;

    /// <summary>Short jobs, each with a token of its own.</summary>
    public int Jobs { get; private init; } = 30_000;

    /// <summary>Customers who are invited, used and deleted.</summary>
    public int Customers { get; private init; } = 1000;

    /// <summary>Rolls, each of which replaces two of the three nodes.</summary>
    public int Rolls { get; private init; } = 50;

    /// <summary>Crashes of a node.</summary>
    public int Crashes { get; private init; } = 10;

    /// <summary>Renewals of the nodes' and the balancer's certificates.</summary>
    public int Certificates { get; private init; } = 6;

    /// <summary>Restarts of one agent.</summary>
    public int AgentRestarts { get; private init; } = 365;

    /// <summary>How often clients give up on databases that hang: at most once in each half, at whose end they must be gone.</summary>
    public int Hangs { get; private init; } = 2;

    /// <summary>True if the run waits until a node has dropped the jobs' tokens, and the series of deleted customers.</summary>
    public bool WaitsForExpiries { get; private init; } = true;

    /// <summary>The numbers of those of <paramref name="total"/> events that fall into a period. Both count from 0.</summary>
    public int[] Share(int total, int period)
    {
        return [.. Enumerable.Range(FirstOf(period), FirstOf(period + 1) - FirstOf(period))];

        int FirstOf(int some) => ((total * some) + Periods - 1) / Periods;
    }
}
