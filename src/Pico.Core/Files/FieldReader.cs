using System.Globalization;
using System.Text.Json;

namespace Pico.Core.Files;

/// <summary>Reads the fields of one JSON object, and collects validation errors. A field that is null counts as missing.</summary>
/// <param name="value">The object.</param>
/// <param name="path">The object's path, such as <c>spec.endpoints[0]</c>.</param>
/// <param name="problems">Receives the validation errors.</param>
internal readonly struct FieldReader(JsonElement value, string path, List<string> problems)
{
    private const int MaxShown = 80;

    public string Path => path;

    /// <summary>
    /// Reports every key outside <paramref name="known"/>, so that a typo cannot silently drop a restriction. Returns false if the value is not an object.
    /// </summary>
    public bool Expect(string[] known)
    {
        if (value.ValueKind != JsonValueKind.Object)
        {
            problems.Add($"{path} is {Show(value)}: expected an object with the fields {string.Join(", ", known)}");
            return false;
        }

        foreach (var field in value.EnumerateObject())
        {
            if (!known.Contains(field.Name))
                problems.Add($"{path}.{Hide(field.Name)} is unknown: expected one of {string.Join(", ", known)}");
        }

        return true;
    }

    /// <summary>True if the object has any field in <paramref name="names"/>.</summary>
    public bool HasAny(IReadOnlyList<string> names)
    {
        foreach (var field in value.EnumerateObject())
        {
            if (names.Contains(field.Name))
                return true;
        }

        return false;
    }

    /// <summary>True if the value is an object that has <paramref name="name"/>, and lacks <paramref name="key"/>.</summary>
    public bool HasWithout(string name, string key) => value.ValueKind == JsonValueKind.Object && Raw(name) is not null && Raw(key) is null;

    /// <summary>The field as it was written, also if it is null.</summary>
    public JsonElement? Raw(string name) => value.TryGetProperty(name, out var field) ? field : null;

    /// <summary>The field; null if it is missing.</summary>
    public JsonElement? Find(string name) => Raw(name) is { ValueKind: not JsonValueKind.Null } field ? field : null;

    /// <summary>A text, or a number as text.</summary>
    public string? Text(string name) =>
        Find(name) is not { } field ? null
        : field.ValueKind is JsonValueKind.String or JsonValueKind.Number ? field.ToString()
        : Refuse<string>(name, "a string");

    /// <summary>Reads an integer from 1 to <paramref name="most"/>, quoted or not. A leading zero is rejected because it could mean octal.</summary>
    public int? Number(string name, int most) =>
        Find(name) is not { } field ? null
        : int.TryParse($"{field}", NumberStyles.None, CultureInfo.InvariantCulture, out var number) && $"{field}" is not ['0', ..] && number <= most ? number
        : Refuse<int?>(name, $"a number from 1 to {most}");

    /// <summary>Reads a boolean. Returns false if the field is missing, and null if it is invalid.</summary>
    public bool? Switch(string name) => Find(name)?.ValueKind switch
    {
        null or JsonValueKind.False => false,
        JsonValueKind.True => true,
        JsonValueKind.String when BooleanText.TryParse($"{Find(name)}", out var isOn) => isOn, // kubectl also reads yes and True as booleans
        _ => Refuse<bool?>(name, "true or false"),
    };

    /// <summary>The items of a list, at most <paramref name="most"/>.</summary>
    public FieldReader[] Items(string name, int most)
    {
        if (Find(name) is not { } field)
            return [];
        if (field.ValueKind != JsonValueKind.Array)
            return Refuse<FieldReader[]>(name, "a list") ?? [];
        if (field.GetArrayLength() > most)
            problems.Add($"{path}.{name} has {field.GetArrayLength()} items: the maximum is {most}");
        var (listPath, notes) = ($"{path}.{name}", problems);
        return [.. field.EnumerateArray().Take(most).Select((item, index) => new FieldReader(item, $"{listPath}[{index}]", notes))];
    }

    /// <summary>Reads a list of strings. Returns the items that <paramref name="isRight"/> accepts, and reports the others.</summary>
    public string[] Texts(string name, int most, Func<string, bool> isRight, string expected) =>
        [.. Items(name, most).Select(item => item.OwnText(isRight, expected)).OfType<string>()];

    /// <summary>Reports that the field is not as <paramref name="expected"/>, and returns the default value.</summary>
    public T? Refuse<T>(string name, string expected)
    {
        problems.Add($"{path}.{name} is {(Find(name) is { } field ? Show(field) : "missing")}: expected {expected}");
        return default;
    }

    /// <summary>Shortens a text for a message, and keeps a secret out of it: somebody may paste one in the place of its hash.</summary>
    public static string Hide(string text) => PrintableText.Shorten(Secrets.Hide(text), MaxShown);

    private string? OwnText(Func<string, bool> isRight, string expected)
    {
        if (value.ValueKind == JsonValueKind.String && isRight($"{value}"))
            return $"{value}";
        problems.Add($"{path} is {Show(value)}: expected {expected}");
        return null;
    }

    private static string Show(JsonElement field) => field.ValueKind == JsonValueKind.Undefined ? "missing" : Hide(field.GetRawText());
}
