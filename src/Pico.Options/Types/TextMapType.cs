using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Pico.Options.Types;

/// <summary>Text values by name, written as a JSON object or a YAML mapping. Nested keys are joined with dots, and null means unset.</summary>
public sealed class TextMapType : OptionType<IReadOnlyDictionary<string, string>>
{
    /// <summary>Creates the type. <paramref name="example"/> is a valid value, for help and error messages.</summary>
    public TextMapType(string example)
    {
        Allowed = $"a JSON object with unique keys, such as {example}";
        IsMap = true;
    }

    /// <inheritdoc/>
    public override string Name => "map";

    /// <inheritdoc/>
    public override string Allowed { get; }

    /// <inheritdoc/>
    public override bool TryParse(string text, [MaybeNullWhen(false)] out IReadOnlyDictionary<string, string> value)
    {
        var values = new SortedDictionary<string, string>(StringComparer.Ordinal);
        value = values;
        try
        {
            return string.IsNullOrEmpty(text) || TryAdd(values, "", JsonElement.Parse(text));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false; // not JSON, not an object, or not valid Unicode
        }
    }

    /// <inheritdoc/>
    public override bool IsAllowed(IReadOnlyDictionary<string, string> value) => true;

    /// <inheritdoc/>
    public override string Format(IReadOnlyDictionary<string, string> value)
    {
        var members = string.Join(',', value.Select(pair => $"\"{JsonEncodedText.Encode(pair.Key)}\":\"{JsonEncodedText.Encode(pair.Value)}\""));
        return members.Length == 0 ? "" : $"{{{members}}}";
    }

    // A list is kept as JSON text, so that the option's own rules can reject it by name.
    private static bool TryAdd(IDictionary<string, string> values, string prefix, JsonElement mapping) =>
        mapping.EnumerateObject().All(member => member.Value.ValueKind switch
        {
            JsonValueKind.Null => true,
            JsonValueKind.Object => TryAdd(values, $"{prefix}{member.Name}.", member.Value),
            JsonValueKind.String => values.TryAdd(prefix + member.Name, member.Value.GetString()!.Trim()),
            _ => values.TryAdd(prefix + member.Name, member.Value.GetRawText()),
        });
}
