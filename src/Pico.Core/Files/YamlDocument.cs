using System.Text.Json;

namespace Pico.Core.Files;

/// <summary>One document of a YAML file, as JSON. Duplicate keys are preserved in <paramref name="Value"/>.</summary>
/// <param name="Line">The line in which it begins.</param>
/// <param name="Value">Its content; undefined if it cannot be parsed.</param>
/// <param name="Mistake">What is wrong with its form, with the line; null if nothing is.</param>
public readonly record struct YamlDocument(long Line, JsonElement Value, string? Mistake = null)
{
    /// <summary>True if this looks like the rest of the previous document, because it begins indented and has no <c>metadata</c>.</summary>
    public bool IsFragment { get; init; }
}
