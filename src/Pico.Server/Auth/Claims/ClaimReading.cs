namespace Pico.Server.Auth.Claims;

/// <summary>What the claims of a token restrict, in all of their spellings. <see cref="ClaimReader"/> makes it.</summary>
internal sealed record ClaimReading
{
    /// <summary>Why the token is refused; null if it is not. Only the claim <c>pico</c> in its exact spelling can cause that.</summary>
    public string? Refusal { get; init; }

    /// <summary>The endpoints that <c>pico.endpoints</c> permits, intersected with any variant of that claim, such as <c>Pico.Endpoints</c>.</summary>
    public required EndpointPatterns Endpoints { get; init; }

    /// <summary>False if nothing limits <see cref="Endpoints"/>.</summary>
    public bool ListsEndpoints => Endpoints != EndpointPatterns.All;

    /// <summary>True if a claim that Pico does not know may have been meant to list the endpoints.</summary>
    public bool IsInDoubt { get; init; }

    /// <summary>The least <c>maxStreams</c>; null if there is none.</summary>
    public int? MaxStreams { get; init; }

    /// <summary>The least <c>rateLimit</c>; null if there is none.</summary>
    public int? RateLimit { get; init; }

    /// <summary>True if some spelling of <c>cutOff</c> is set.</summary>
    public bool CutsOff { get; init; }

    /// <summary>The earliest <c>exp</c>; null if there is none.</summary>
    public DateTimeOffset? Expires { get; init; }

    /// <summary>The latest <c>nbf</c>; null if there is none.</summary>
    public DateTimeOffset? NotBefore { get; init; }

    /// <summary>The values of variant spellings of <c>sub</c> and <c>jti</c>, such as <c>Sub</c>. A revocation list matches these too.</summary>
    public IReadOnlyList<string> OtherNames { get; init; } = [];

    /// <summary>Those of <see cref="OtherNames"/> that are subjects, each after its length. Only for comparing holders.</summary>
    public string OtherSubjects { get; init; } = "";

    /// <summary>What the token's author should change, each with the right spelling.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];
}
