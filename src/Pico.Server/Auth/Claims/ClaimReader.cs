using System.Globalization;
using System.Text.Json;
using Pico.Core;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Auth.Claims;

/// <summary>
/// Reads what a token's claims restrict. It is pure, and the one reader for the server and for <c>pico token inspect</c>.
/// (1) The exact spelling says what the token permits at most, and only a mistake in it refuses the token.
/// (2) Each other spelling whose meaning is plain narrows that, and causes a warning. Serializers change the case of names, and people copy
/// <c>pico.endpoints</c> from a manual as one name. (3) A claim that only looks like a restriction causes a warning too.
/// (4) If that claim may have been meant to list the endpoints, and no other does, the token permits none.
/// </summary>
/// <remarks>
/// Other spellings are: another letter case, a name with _ or -, <c>pico.endpoints</c> as one name, the container <c>piko</c>, and <c>endpoint</c>.
/// A <see cref="WrappedClaim"/> is one too, but counts only if the token lacks the exact claim. They never satisfy <c>require-endpoints</c>.
/// </remarks>
internal static class ClaimReader
{
    /// <summary>9999-12-31T23:59:59Z, the last second that there is a date for.</summary>
    public const double MaxTime = 253_402_300_799;

    /// <summary>Caps a token's warnings, because it can have thousands of claims, and its warnings share one log line.</summary>
    private const int MaxWarnings = 8;

    /// <summary>Piko is another reverse tunnel, whose tokens people reuse with Pico.</summary>
    private const string Piko = "piko";

    private static readonly string[] RegisteredClaims = ["exp", "nbf", "sub", "jti"];
    private static readonly string[] WordsForExpiry = ["expires", "expiresat", "expiry", "expiration"];

    /// <summary>Reads <paramref name="claims"/>, a JSON object. Throws <see cref="InvalidOperationException"/> for text that is no valid Unicode.</summary>
    /// <param name="claims">The token's payload.</param>
    /// <param name="requiresEndpoints">True if a token without <c>pico.endpoints</c> permits nothing.</param>
    public static ClaimReading Read(JsonElement claims, bool requiresEndpoints)
    {
        var reading = ReadExact(claims, requiresEndpoints); // 1
        if (reading.Refusal is not null)
            return reading;
        string[] exactClaims = claims.TryGetProperty(TokenClaims.Pico, out var pico) ? [.. pico.EnumerateObject().Select(claim => claim.Name)] : [];
        foreach (var (claim, isLast) in Members(claims)) // 2
            reading = NarrowByTopLevel(reading, claim, isLast, exactClaims);
        foreach (var (claim, _) in Members(claims)) // 3
            reading = FindStray(claim, reading) is { } stray ? WarnOfStray(reading, claim, stray) : reading;
        if (reading is { IsInDoubt: true, ListsEndpoints: false }) // 4
            reading = PermitNothing(reading, $"the token has an unknown claim instead of {Example(TokenClaims.Endpoints)}");
        return reading is { CutsOff: true, Expires: null } ? Warn(reading, "'cutOff' has no effect, because the token has no 'exp'") : reading;
    }

    /// <summary>Takes every endpoint from <paramref name="reading"/>, with a warning that gives the <paramref name="reason"/>.</summary>
    public static ClaimReading PermitNothing(ClaimReading reading, string reason) =>
        reading with { Endpoints = EndpointPatterns.None, Warnings = [.. reading.Warnings.Take(MaxWarnings - 1), $"{reason}, so it permits no endpoints"] };

    /// <summary>True if the top-level <paramref name="claim"/> is or contains a spelling of one that Pico obeys.</summary>
    public static bool Obeys(JsonProperty claim)
    {
        var folded = Fold(claim.Name);
        return IsContainer(folded) || RegisteredClaims.Contains(folded) || FindJoined(folded) is not null
            || WrappedClaim.FindAll(claim).Exists(wrapped => wrapped.Meant is not null);
    }

    private static ClaimReading ReadExact(JsonElement claims, bool requiresEndpoints)
    {
        var reading = new ClaimReading { Endpoints = requiresEndpoints ? EndpointPatterns.None : EndpointPatterns.All };
        if (!claims.TryGetProperty(TokenClaims.Pico, out var pico))
            return reading;
        if (pico.ValueKind != JsonValueKind.Object)
            return reading with { Refusal = "the claim 'pico' is not an object" };
        if (pico.TryGetProperty(TokenClaims.Endpoints, out var list))
        {
            if (TextsOf(list) is not { } texts)
                return reading with { Refusal = "the claim 'pico.endpoints' is not an array of strings" };
            if (!EndpointPatterns.TryParse(texts, out var patterns, out var wrong))
                return reading with { Refusal = wrong };
            reading = reading with { Endpoints = patterns };
        }

        if (!TryReadExactLimit(pico, TokenClaims.MaxStreams, out var maxStreams))
            return reading with { Refusal = "the claim 'pico.maxStreams' is not a positive integer" };
        if (!TryReadExactLimit(pico, TokenClaims.RateLimit, out var rateLimit))
            return reading with { Refusal = "the claim 'pico.rateLimit' is not a positive integer" };
        if (pico.TryGetProperty(TokenClaims.CutOff, out var cutOff) && cutOff.ValueKind is not (JsonValueKind.True or JsonValueKind.False))
            return reading with { Refusal = "the claim 'pico.cutOff' must be true or false" };
        return reading with { MaxStreams = maxStreams, RateLimit = rateLimit, CutsOff = cutOff.ValueKind == JsonValueKind.True };
    }

    private static bool TryReadExactLimit(JsonElement pico, string name, out int? limit)
    {
        limit = null;
        if (!pico.TryGetProperty(name, out var claim))
            return true;
        if (claim.ValueKind != JsonValueKind.Number || !claim.TryGetInt32(out var value) || value <= 0)
            return false;
        limit = value;
        return true;
    }

    private static ClaimReading NarrowByTopLevel(ClaimReading reading, JsonProperty claim, bool isLast, string[] exactClaims)
    {
        var folded = Fold(claim.Name);
        var isPiko = folded.StartsWith(Piko, StringComparison.Ordinal);
        if (RegisteredClaims.Contains(folded))
            return NarrowByRegistered(reading, folded, claim, isExact: isLast && claim.Name == folded);
        if (IsContainer(folded))
            return NarrowByContainer(reading, claim, isExact: isLast && claim.Name == TokenClaims.Pico, isPiko);
        if (FindJoined(folded) is { } meant)
            return Narrow(reading, meant, Quote(claim.Name), claim.Value, isPiko, IdsOf);
        var found = WrappedClaim.FindAll(claim);
        if (LooksLikeOurs(claim.Name) && found.TrueForAll(wrapped => wrapped.Meant is null))
            return Doubt(reading, claim.Value, Unknown(Quote(claim.Name)));
        return found.Where(wrapped => !exactClaims.Contains(wrapped.Meant ?? TokenClaims.Endpoints)).Aggregate(reading, NarrowByWrapped);
    }

    private static ClaimReading NarrowByWrapped(ClaimReading reading, WrappedClaim claim) => claim.Meant is null
        ? Doubt(reading, claim.Value, Unknown(Quote(claim.Path)))
        : Narrow(reading, claim.Meant, Quote(claim.Path), claim.Value, isPiko: false, WrappedClaim.ReadIds);

    // True for names that seem meant for Pico, such as pico_endpoint_ids, or https://example.com/pico from an issuer that puts its own claims under a URL.
    private static bool LooksLikeOurs(string name) =>
        IsContainer(Fold(name.Split('.', '_', '-', ':', '/', ' ')[0]))
        || (Fold(name.Split('/')[^1]) is var last && (IsContainer(last) || FindJoined(last) is not null));

    private static ClaimReading NarrowByContainer(ClaimReading reading, JsonProperty container, bool isExact, bool isPiko)
    {
        if (container.Value.ValueKind == JsonValueKind.Null)
            return reading;
        if (ObjectOf(container.Value) is not { } claims)
            return Doubt(reading, container.Value, $"{Quote(container.Name)} is not an object: use {Example(TokenClaims.Endpoints)}");
        foreach (var (claim, isLast) in Members(claims))
        {
            var meant = TokenClaims.Find(Fold(claim.Name));
            if (isExact && isLast && claim.Name == meant)
                continue;
            var isRepeated = container.Name == TokenClaims.Pico && claim.Name == meant;
            var written = $"{(isRepeated ? "an earlier " : "")}{Quote(claim.Name)} in {Quote(container.Name)}";
            reading = meant is null ? Doubt(reading, claim.Value, Unknown(written)) : Narrow(reading, meant, written, claim.Value, isPiko, IdsOf);
        }

        return reading;
    }

    // Null, a limit of 0 and a cutOff of false restrict nothing, since serializers write them for unset members.
    // Nor does an empty list in the claims of Piko, another tunnel, where it permits every endpoint.
    private static ClaimReading Narrow(
        ClaimReading reading, string meant, string written, JsonElement value, bool isPiko, Func<JsonElement, string[]?> readIds)
    {
        var isUnset = value.ValueKind == JsonValueKind.Null || (isPiko && value.ValueKind == JsonValueKind.Array && value.GetArrayLength() == 0);
        var narrowed = isUnset ? reading : meant switch
        {
            TokenClaims.Endpoints =>
                EndpointPatterns.ParseOrNull(readIds(value)) is { } patterns ? reading with { Endpoints = reading.Endpoints.NarrowedBy(patterns) } : null,
            TokenClaims.MaxStreams => LimitOf(value) is { } limit ? reading with { MaxStreams = Least(reading.MaxStreams, limit) } : null,
            TokenClaims.RateLimit => LimitOf(value) is { } limit ? reading with { RateLimit = Least(reading.RateLimit, limit) } : null,
            _ => SwitchOf(value) is { } isOn ? reading with { CutsOff = reading.CutsOff || isOn } : null,
        };
        var (result, effect) = (narrowed, meant) switch
        {
            (null, TokenClaims.Endpoints) =>
                (reading with { Endpoints = EndpointPatterns.None }, $"is invalid, so the token permits no endpoints{NameInvalidId(readIds(value))}"),
            (null, _) => (reading, "is invalid, so it restricts nothing"),
            (_, TokenClaims.Endpoints) => (narrowed, "is a nonstandard spelling, so it can only restrict access and cannot grant access to private endpoints"),
            _ => (narrowed, "is a nonstandard spelling"),
        };
        return Warn(result, $"{written} {effect}: use {Example(meant)}");
    }

    private static ClaimReading NarrowByRegistered(ClaimReading reading, string meant, JsonProperty claim, bool isExact)
    {
        var isTime = meant is "exp" or "nbf";
        if (claim.Value.ValueKind == JsonValueKind.Null || (isExact && !isTime))
            return reading;
        var narrowed = !isTime ? (TextOf(claim.Value) is { } name ? AddName(reading, meant, name) : null)
            : NumberOf(claim.Value) is not (>= 0 and <= MaxTime and var seconds) ? null
            : seconds == 0 && !isExact ? reading
            : NarrowByTime(reading, meant, DateTimeOffset.FromUnixTimeSeconds((long)seconds));
        return isExact ? narrowed ?? reading
            : narrowed is not null ? Warn(narrowed, $"{Quote(claim.Name)} is a nonstandard spelling: use a single '{meant}'")
            : Warn(reading, $"{Quote(claim.Name)} is invalid and has no effect: set '{meant}' to {(isTime ? "seconds since 1970" : "a string")}");
    }

    private static ClaimReading AddName(ClaimReading reading, string meant, string name) => reading with
    {
        OtherNames = [.. reading.OtherNames, name],
        OtherSubjects = meant == "sub" ? $"{reading.OtherSubjects}{name.Length} {name}" : reading.OtherSubjects,
    };

    private static ClaimReading NarrowByTime(ClaimReading reading, string claim, DateTimeOffset time) => claim == "exp"
        ? reading with { Expires = reading.Expires < time ? reading.Expires : time }
        : reading with { NotBefore = reading.NotBefore > time ? reading.NotBefore : time };

    // Returns a warning if a top-level claim resembles a restriction that the token lacks. The claim may be for another program, so it is not enforced.
    private static string? FindStray(JsonProperty claim, ClaimReading reading)
    {
        var folded = Fold(claim.Name);
        if (claim.Value.ValueKind == JsonValueKind.Null)
            return null;
        if (WordsForExpiry.Contains(folded) && reading.Expires is null)
            return $"{Quote(claim.Name)} does not make the token expire: set 'exp' to a time in seconds since 1970";
        var meant = TokenClaims.Find(folded);
        var isLacking = meant switch
        {
            TokenClaims.Endpoints => !reading.ListsEndpoints,
            TokenClaims.MaxStreams => reading.MaxStreams is null,
            TokenClaims.RateLimit => reading.RateLimit is null,
            TokenClaims.CutOff => !reading.CutsOff,
            _ => false,
        };
        return isLacking ? $"{Quote(claim.Name)} is not valid outside the 'pico' claim: use {Example(meant!)}" : null;
    }

    // JSON may have a key twice, and a look-up by name finds the last one.
    private static IEnumerable<(JsonProperty Member, bool IsLast)> Members(JsonElement value)
    {
        var members = value.EnumerateObject().ToArray();
        var last = new Dictionary<string, int>(StringComparer.Ordinal);
        foreach (var (index, member) in members.Index())
            last[member.Name] = index;
        return members.Select((member, index) => (member, last[member.Name] == index));
    }

    private static string Fold(string name) => string.Concat(name.Where(c => c is not ('_' or '-' or '.' or ':' or ' '))).ToLowerInvariant();

    private static bool IsContainer(string folded) => folded is TokenClaims.Pico or Piko;

    private static string? FindJoined(string folded) =>
        folded.Length > Piko.Length && IsContainer(folded[..Piko.Length]) ? TokenClaims.Find(folded[Piko.Length..]) : null;

    // Libraries that support only string claims serialize an object into a string.
    private static JsonElement? ObjectOf(JsonElement value)
    {
        try
        {
            var parsed = value.ValueKind == JsonValueKind.String ? JsonElement.Parse(value.GetString()!) : value;
            return parsed.ValueKind == JsonValueKind.Object ? parsed : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string[]? TextsOf(JsonElement list) =>
        list.ValueKind == JsonValueKind.Array && list.EnumerateArray().All(item => item.ValueKind == JsonValueKind.String)
            ? [.. list.EnumerateArray().Select(item => item.GetString()!)]
            : null;

    private static string[]? IdsOf(JsonElement value) => value.ValueKind == JsonValueKind.String ? [value.GetString()!] : TextsOf(value);

    private static string NameInvalidId(string[]? ids) => ids?.FirstOrDefault(static id => EndpointPatterns.ParseOrNull([id]) is null) is { } invalid
        ? $" ({Quote(invalid)} is no endpoint ID, which must be {EndpointId.Rule})"
        : "";

    private static string? TextOf(JsonElement value) => value.ValueKind is JsonValueKind.String or JsonValueKind.Number ? value.ToString() : null;

    private static double? NumberOf(JsonElement value) =>
        double.TryParse(TextOf(value), NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static int? LimitOf(JsonElement value) => NumberOf(value) is >= 0 and var limit ? (int)Math.Min(Math.Ceiling(limit), int.MaxValue) : null;

    private static int? Least(int? known, int limit) => limit == 0 || known < limit ? known : limit;

    private static bool? SwitchOf(JsonElement value) => bool.TryParse(value.ToString(), out var isOn) ? isOn : NumberOf(value) switch
    {
        0 => false,
        1 => true,
        _ => null,
    };

    private static ClaimReading Warn(ClaimReading reading, string warning) =>
        reading.Warnings.Count < MaxWarnings ? reading with { Warnings = [.. reading.Warnings, warning] } : reading;

    // Serializers write null for members that are not set.
    private static ClaimReading Doubt(ClaimReading reading, JsonElement value, string warning) =>
        Warn(reading with { IsInDoubt = reading.IsInDoubt || value.ValueKind != JsonValueKind.Null }, warning);

    private static ClaimReading WarnOfStray(ClaimReading reading, JsonProperty claim, string warning) =>
        TokenClaims.Find(Fold(claim.Name)) == TokenClaims.Endpoints ? Doubt(reading, claim.Value, warning) : Warn(reading, warning);

    private static string Unknown(string written) =>
        $"{written} is unknown: the valid keys in 'pico' are {string.Join(", ", TokenClaims.All)}";

    private static string Example(string claim) =>
        $"{{\"pico\": {{\"{claim}\": " + claim switch { TokenClaims.Endpoints => "[\"ID\"]", TokenClaims.CutOff => "true", _ => "NUMBER" } + "}}";

    private static string Quote(string name) => $"'{PrintableText.Of(TokenVerifier.Cut(name))}'";
}
