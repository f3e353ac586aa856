namespace Pico.Server.Auth.Claims;

/// <summary>The names of Pico's own claims: <c>{"pico": {"endpoints": ["orders", "team-a-*"], "maxStreams": 100, "rateLimit": 50}}</c>.</summary>
internal static class TokenClaims
{
    /// <summary>The object that the others stand in.</summary>
    public const string Pico = "pico";

    /// <summary>Endpoint IDs and prefixes (<see cref="EndpointPatterns"/>).</summary>
    public const string Endpoints = "endpoints";

    /// <summary>Streams at once.</summary>
    public const string MaxStreams = "maxStreams";

    /// <summary>Requests per second.</summary>
    public const string RateLimit = "rateLimit";

    /// <summary>True if what a client has open ends when its token expires. The name is short, since a SOCKS5 password has little room.</summary>
    public const string CutOff = "cutOff";

    /// <summary>The claims inside <see cref="Pico"/>.</summary>
    public static IReadOnlyList<string> All { get; } = [Endpoints, MaxStreams, RateLimit, CutOff];

    /// <summary>Returns the claim that <paramref name="folded"/> spells in lower case and without separators; null if there is none.</summary>
    public static string? Find(string folded) =>
        folded == "endpoint" ? Endpoints : All.FirstOrDefault(claim => claim.Equals(folded, StringComparison.OrdinalIgnoreCase));
}
