namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>How large a standing fleet is.</summary>
internal sealed record FleetSizes
{
    /// <summary>For CI: few agents, and goals that hold on a busy machine. The pool is large enough to use up an agent's budget if idle streams held it.</summary>
    public static FleetSizes Small { get; } = new() { Agents = 20, SessionsEach = 5, Pool = 400, Megabits = 8, SpeedShare = 0.5, IsWhole = false };

    /// <summary>The nodes. A lone one has no cluster.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>The agents beside the one with the large pool.</summary>
    public int Agents { get; init; } = 500;

    /// <summary>The idle sessions of each. Without any, the nodes open no ports for them.</summary>
    public int SessionsEach { get; init; } = 20;

    /// <summary>The idle sessions of the large pool. Without any, its agent is left out.</summary>
    public int Pool { get; init; } = 1_500;

    /// <summary>The rate of the long line, in Mbit/s.</summary>
    public double Megabits { get; init; } = 40;

    /// <summary>The share of its speed alone that a transfer has to reach beside the pool.</summary>
    public double SpeedShare { get; init; } = 0.9;

    /// <summary>False to run only some combinations of each case.</summary>
    public bool IsWhole { get; init; } = true;
}
