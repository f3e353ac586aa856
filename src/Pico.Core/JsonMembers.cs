using System.Text.Json;

namespace Pico.Core;

/// <summary>Reads JSON whose shape is not certain.</summary>
public static class JsonMembers
{
    /// <summary>The member of that name; undefined if there is none, or <paramref name="value"/> is no object.</summary>
    public static JsonElement Member(this JsonElement value, string name) =>
        value.ValueKind == JsonValueKind.Object && value.TryGetProperty(name, out var member) ? member : default;

    /// <summary>The same for a member that is a string; null if it is missing or of another type.</summary>
    public static string? TextOf(this JsonElement value, string name) =>
        value.Member(name) is { ValueKind: JsonValueKind.String } text ? text.GetString() : null;
}
