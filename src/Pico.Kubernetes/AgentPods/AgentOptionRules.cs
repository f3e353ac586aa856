namespace Pico.Kubernetes.AgentPods;

/// <summary>
/// The agent's own options, as annotations may set them: this room does not know them. The names are those of docs/configuration.md; a check gives what is
/// wrong with a value, in words for people, or null.
/// </summary>
public sealed record AgentOptionRules(IReadOnlySet<string> Names, Func<string, string, string?> Check)
{
    private static readonly HashSet<string> OfThePod = new(StringComparer.Ordinal) { "bind-addr", "drain-key", "token" };

    /// <summary>Gives what is probably a mistake in a value that is allowed, from the option's name and that value.</summary>
    public Func<string, string, IEnumerable<string>> FindDoubts { get; init; } = static (_, _) => [];

    /// <summary>Returns the rules that options break together, although each is valid by itself.</summary>
    public Func<IReadOnlyDictionary<string, string>, IEnumerable<(string Name, string Problem)>> FindConflicts { get; init; } = static _ => [];

    /// <summary>Returns the known name that a misspelt one most likely stands for; null if none is near.</summary>
    public Func<string, IEnumerable<string>, string?> FindNearest { get; init; } = static (_, _) => null;

    /// <summary>True for an option that depends on how the pod is put together, or on files, which are not in it, or that is a secret.</summary>
    public static bool IsReserved(string name) => OfThePod.Contains(name) || name.EndsWith("-file", StringComparison.Ordinal);

    /// <summary>The option's environment variable.</summary>
    internal static string Variable(string name) => "PICO_" + name.Replace('.', '_').Replace('-', '_').ToUpperInvariant();
}
