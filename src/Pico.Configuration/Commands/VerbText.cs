namespace Pico.Configuration.Commands;

/// <summary>The help text of a verb.</summary>
public sealed record VerbText
{
    /// <summary>The word on the command line.</summary>
    public required string Name { get; init; }

    /// <summary>A one-line description.</summary>
    public required string Summary { get; init; }

    /// <summary>A full description for new users.</summary>
    public required string Details { get; init; }

    /// <summary>Command lines to try, each with what it is for.</summary>
    public required IReadOnlyList<(string What, string CommandLine)> Examples { get; init; }

    /// <summary>The options that most people need: <c>--help</c> shows these, and <c>--help all</c> the others too. Empty: all are shown.</summary>
    public IReadOnlyList<string> CommonOptions { get; init; } = [];

    /// <summary>The page of the documentation to read on.</summary>
    public required string Docs { get; init; }
}
