using System.Text.Json;
using Pico.Configuration.Loading;

namespace Pico.Tests.Docs;

/// <summary>One of the chart's alerts.</summary>
internal sealed class AlertRule(JsonElement rule)
{
    /// <summary>All of them, in the file's order.</summary>
    public static IReadOnlyList<AlertRule> All { get; } =
    [
        .. from document in YamlDocuments.Read(File.ReadAllText(Path.Combine(Repository.Root, "charts", "pico", "files", "alerts.yaml")))
           from set in document.Value.GetProperty("groups").EnumerateArray()
           from one in set.GetProperty("rules").EnumerateArray()
           where one.TryGetProperty("alert", out _)
           select new AlertRule(one),
    ];

    public string Name => $"{rule.GetProperty("alert")}";

    /// <summary>The anchor of its section in the runbook.</summary>
    public string Anchor => Name.ToLowerInvariant();

    public string Severity => $"{rule.GetProperty("labels").GetProperty("severity")}";

    /// <summary>How long its condition must hold; null if it fires at once.</summary>
    public string? Delay => rule.TryGetProperty("for", out var delay) ? delay.GetString() : null;

    /// <summary>An annotation that each alert must have.</summary>
    public string this[string annotation] => rule.GetProperty("annotations").TryGetProperty(annotation, out var text)
        ? $"{text}"
        : throw new InvalidDataException($"The alert {Name} lacks the annotation {annotation}.");
}
