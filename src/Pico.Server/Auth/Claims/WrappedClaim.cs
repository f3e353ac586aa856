using System.Text.Json;

namespace Pico.Server.Auth.Claims;

/// <summary>
/// One of Pico's claims behind an issuer's prefix, as in <c>custom:pico.endpoints</c>, or inside its wrapper, as in <c>{"ext": {"pico": …}}</c>.
/// One rule finds both: the claim's path ends with the word <c>pico</c> and the name of one of Pico's claims.
/// </summary>
/// <param name="Path">The names from the top-level claim down to the value, joined by dots.</param>
/// <param name="Meant">The claim of <see cref="TokenClaims"/> that it stands for. Null if it only resembles <c>pico.endpoints</c>.</param>
/// <param name="Value">Its value.</param>
internal sealed record WrappedClaim(string Path, string? Meant, JsonElement Value)
{
    /// <summary>The JSON parser has the same limit, but JSON inside a string could nest deeper.</summary>
    private const int MaxDepth = 64;

    private static readonly char[] Separators = [',', ' ', '\t', '\r', '\n'];

    /// <summary>Returns all such claims at or below the top-level <paramref name="claim"/>.</summary>
    public static List<WrappedClaim> FindAll(JsonProperty claim)
    {
        var found = new List<WrappedClaim>();
        VisitMember("", claim, 0, found);
        return found;
    }

    /// <summary>
    /// Reads a list of IDs; null if it is no list. Some issuers support only strings, so a string may hold a JSON array, or IDs separated by
    /// commas or spaces.
    /// </summary>
    public static string[]? ReadIds(JsonElement value)
    {
        var list = ParseIfJson(value);
        JsonElement[] items = list.ValueKind == JsonValueKind.Array ? [.. list.EnumerateArray()] : [list];
        if (Array.Exists(items, item => item.ValueKind != JsonValueKind.String))
            return null;
        return [.. items.SelectMany(item => item.GetString()!.Split(Separators, StringSplitOptions.RemoveEmptyEntries))];
    }

    private static void VisitMember(string parent, JsonProperty member, int depth, List<WrappedClaim> found)
    {
        if (TryDecode(() => member.Name) is not { } name)
            return;
        var path = parent + name;
        var suffix = SuffixAfterPico(path);
        var value = Unbox(member.Value);
        var meant = suffix is null ? null : FindMeant(suffix, value);
        // An issuer's client, role or feature flag can have the same name as the list of endpoints.
        var isNamesake = meant == TokenClaims.Endpoints && member.Value.ValueKind is JsonValueKind.Object or JsonValueKind.True or JsonValueKind.False;
        if (meant is not null && !isNamesake)
        {
            found.Add(new(path, meant, value));
            return;
        }

        var countBefore = found.Count;
        VisitChildren(path + ".", value, depth + 1, found);
        var isSimilar = isNamesake || (suffix is not null && ResemblesEndpoints(suffix, value));
        if (isSimilar && found.Count == countBefore)
            found.Add(new(path, null, value));
    }

    private static void VisitChildren(string parent, JsonElement value, int depth, List<WrappedClaim> found)
    {
        if (depth > MaxDepth)
            return;
        var container = ParseIfJson(value);
        if (container.ValueKind == JsonValueKind.Object)
        {
            foreach (var member in container.EnumerateObject())
                VisitMember(parent, member, depth, found);
        }
        else if (container.ValueKind == JsonValueKind.Array)
        {
            foreach (var item in container.EnumerateArray())
                VisitChildren(parent, item, depth + 1, found);
        }
    }

    // Null unless the last "pico" begins a word, as in custom:pico and customPico, but not in topico.
    private static string? SuffixAfterPico(string path)
    {
        var start = path.LastIndexOf(TokenClaims.Pico, StringComparison.OrdinalIgnoreCase);
        if (start < 0)
            return null;
        var before = start == 0 ? '.' : path[start - 1];
        var beginsWord = !char.IsLetter(before) || (char.IsLower(before) && char.IsUpper(path[start]));
        return beginsWord ? path[(start + TokenClaims.Pico.Length)..] : null;
    }

    private static string? FindMeant(string suffix, JsonElement value)
    {
        var name = string.Concat(suffix.Where(char.IsLetterOrDigit)).ToLowerInvariant();
        // An application's "Pico endpoint" can also be the URL of the servers.
        if (name == "endpoint" && EndpointPatterns.ParseOrNull(ReadIds(value)) is null)
            return null;
        return TokenClaims.Find(name);
    }

    private static bool ResemblesEndpoints(string suffix, JsonElement value)
    {
        if (suffix.Length == 0)
            return value.ValueKind is JsonValueKind.String or JsonValueKind.Array;
        var endsWord = !char.IsLower(suffix[0]);
        return endsWord && suffix.Contains("endp", StringComparison.OrdinalIgnoreCase);
    }

    // Some issuers put every attribute into an array, even a single string or number.
    private static JsonElement Unbox(JsonElement value)
    {
        var isSingle = value.ValueKind == JsonValueKind.Array && value.GetArrayLength() == 1;
        return isSingle && value[0].ValueKind != JsonValueKind.Null ? value[0] : value;
    }

    private static JsonElement ParseIfJson(JsonElement value)
    {
        var text = value.ValueKind == JsonValueKind.String ? TryDecode(() => value.GetString()) : null;
        if (text?.TrimStart() is not ['{' or '[', ..])
            return value;
        try
        {
            return JsonElement.Parse(text);
        }
        catch (JsonException)
        {
            return value;
        }
    }

    // Invalid Unicode in an unrelated claim, such as a name that was cut inside an emoji, must not invalidate the token.
    private static string? TryDecode(Func<string?> read)
    {
        try
        {
            return read();
        }
        catch (InvalidOperationException)
        {
            return null;
        }
    }
}
