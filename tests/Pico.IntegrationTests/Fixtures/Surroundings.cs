namespace Pico.IntegrationTests.Fixtures;

/// <summary>Where a program runs.</summary>
internal sealed record Surroundings
{
    /// <summary>Here, as the tests themselves.</summary>
    public static Surroundings Here { get; } = new();

    /// <summary>The address that its ports are bound to.</summary>
    public string Host { get; init; } = "127.0.0.1";

    /// <summary>The network namespace; null is that of the tests.</summary>
    public string? Namespace { get; init; }

    /// <summary>Its limit of file descriptors; null: that of the tests.</summary>
    public int? OpenFiles { get; init; }

    /// <summary>Added to the environment.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; init; } = new Dictionary<string, string>();

    /// <summary>Which programs are started; null: those under test.</summary>
    public ProgramSet? Programs { get; init; }
}

/// <summary>The executables of one version.</summary>
/// <param name="Pico">The command that is <c>pico</c>, without a verb.</param>
/// <param name="Agent">The native agent; null if the agent's verbs are those of <c>pico</c>.</param>
internal sealed record ProgramSet(IReadOnlyList<string> Pico, string? Agent);
