using System.Text.Json;
using Pico.Core.Files;
using Pico.Core.Net;

namespace Pico.Model.WorkloadClusters;

/// <summary>The spec of a PicoWorkloadCluster. The servers validate it themselves, because not every API server enforces the CRD's rules.</summary>
public sealed record WorkloadClusterSpec
{
    /// <summary>The audience of agents' tokens, unless the spec names another.</summary>
    public const string DefaultAudience = "pico";

    private static readonly string[] Fields = ["jwks", "jwksUrl", "issuer", "audience", "endpoints", "namespaces", "suspended"];

    /// <summary>The cluster's JSON Web Key Set, not yet parsed; empty if the spec has none.</summary>
    public string Jwks { get; init; } = "";

    /// <summary>The HTTPS URL of the key set; empty if the spec has none, or an invalid one.</summary>
    public string JwksUrl { get; init; } = "";

    /// <summary>The required <c>iss</c>; empty for any.</summary>
    public string Issuer { get; init; } = "";

    /// <summary>The required <c>aud</c>. It is never empty.</summary>
    public string Audience { get; init; } = DefaultAudience;

    /// <summary>The cluster's own endpoints, including invalid ones.</summary>
    public IReadOnlyList<WorkloadClusterEndpoint> Endpoints { get; init; } = [];

    /// <summary>The endpoint IDs and prefixes that each namespace may register. <c>*</c> stands for all other namespaces.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Namespaces { get; init; } = new Dictionary<string, IReadOnlyList<string>>();

    /// <summary>True if the operator has suspended the cluster.</summary>
    public bool IsSuspended { get; init; }

    /// <summary>True if a mistake leaves it unclear which tokens to accept, so that the cluster gets no access.</summary>
    public bool IsClosed { get; init; }

    /// <summary>The mistakes in the spec. They contain neither keys nor the URL.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>Reads <paramref name="spec"/>. Invalid content never throws, and never widens access.</summary>
    public static WorkloadClusterSpec Read(JsonElement spec)
    {
        var problems = new List<string>();
        var fields = new FieldReader(spec, "spec", problems);
        if (!fields.Expect(Fields))
            return new() { IsClosed = true, Problems = problems };

        var issuer = fields.Text("issuer") ?? "";
        var audience = ReadAudience(fields);
        var isSuspended = fields.Switch("suspended") ?? true;
        var isClosed = problems.Count > 0;
        var (jwks, url) = ReadKeySource(fields, issuer, problems);
        return new()
        {
            Jwks = jwks,
            JwksUrl = url,
            Issuer = issuer,
            Audience = audience ?? DefaultAudience,
            Endpoints = WorkloadClusterEndpoint.ReadAll(fields, problems),
            Namespaces = ReadNamespaces(fields, problems),
            IsSuspended = isSuspended,
            IsClosed = isClosed,
            Problems = problems,
        };
    }

    // The verifier ignores a trailing slash.
    private static string? ReadAudience(FieldReader fields)
    {
        var audience = fields.Text("audience");
        var isBlank = audience is not null && string.IsNullOrWhiteSpace(audience.TrimEnd('/'));
        return isBlank ? fields.Refuse<string>("audience", $"the audience of the agents' tokens, such as {DefaultAudience}") : audience;
    }

    private static (string Jwks, string Url) ReadKeySource(FieldReader fields, string issuer, List<string> problems)
    {
        var jwks = $"{fields.Find("jwks")}";
        var url = $"{fields.Find("jwksUrl")}";
        var problem = (jwks, url) switch
        {
            ("", "") => "spec has no keys: set jwks to the output of 'kubectl get --raw /openid/v1/jwks', or set jwksUrl",
            (_, "") => null,
            (not "", _) => "spec has both jwks and jwksUrl: remove one",
            _ when !IsKeyUrl(url) => "spec.jwksUrl is invalid: expected an https:// URL without a user name or password",
            _ when issuer.Length == 0 => "spec.issuer is missing: jwksUrl requires the issuer (iss) of the cluster's tokens",
            _ => null,
        };
        if (problem is null)
            return (jwks, url);
        problems.Add(problem);
        return ("", "");
    }

    private static bool IsKeyUrl(string text) => HostName.TryParseUrl(text, out var url) && url is { Scheme: "https", UserInfo: "" };

    // A namespace with an invalid rule keeps an empty one, or else the rule for "*" would apply to it.
    private static Dictionary<string, IReadOnlyList<string>> ReadNamespaces(FieldReader fields, List<string> problems)
    {
        var rules = new Dictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);
        if (fields.Find("namespaces") is not { } given)
            return rules;
        if (given.ValueKind != JsonValueKind.Object)
        {
            fields.Refuse<string>("namespaces", "an object, such as {shop: [orders, \"shop-*\"]}");
            return rules;
        }

        var namespaces = new FieldReader(given, "spec.namespaces", problems);
        foreach (var rule in given.EnumerateObject())
            rules[rule.Name] = namespaces.Texts(rule.Name, int.MaxValue, static _ => true, "a string");
        return rules;
    }
}
