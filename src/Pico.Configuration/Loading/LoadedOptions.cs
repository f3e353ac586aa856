namespace Pico.Configuration.Loading;

/// <summary>The outcome of reading all sources.</summary>
/// <param name="Value">The options; meaningful if there are no problems.</param>
/// <param name="Effective">Every option with its value and source.</param>
/// <param name="Problems">Everything that is wrong, at once.</param>
/// <param name="Warnings">What may be a mistake, and keeps nothing from being done.</param>
internal sealed record LoadedOptions<T>(
    T Value, IReadOnlyList<EffectiveOption> Effective, IReadOnlyList<ConfigurationProblem> Problems, IReadOnlyList<ConfigurationProblem> Warnings)
{
    /// <summary>The file that was read; null if there is none.</summary>
    public string? File { get; init; }

    /// <summary>The bytes of <see cref="File"/>.</summary>
    public byte[] Content { get; init; } = [];
}
