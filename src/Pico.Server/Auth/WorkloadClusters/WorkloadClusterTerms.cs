using Pico.Core;
using Pico.Model;
using Pico.Model.WorkloadClusters;
using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Issuers;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>One generation of a PicoWorkloadCluster, as a named issuer. Immutable, except for keys that come from a URL.</summary>
internal sealed class WorkloadClusterTerms
{
    /// <summary>Validates <paramref name="resource"/>.</summary>
    /// <param name="resource">The resource.</param>
    /// <param name="exclusion">Why it is not in effect; null if it is.</param>
    /// <param name="keys">Its keys; null if they are not read.</param>
    /// <param name="port">What the upstream port asks of all resources.</param>
    /// <param name="time">The clock.</param>
    public WorkloadClusterTerms(
        WorkloadClusterResource resource, WorkloadClusterFinding? exclusion, WorkloadClusterKeySet? keys, WorkloadClusterPort port, TimeProvider time)
    {
        var spec = resource.Spec;
        var problems = FindGraveProblems(resource, port).ToList();
        IsClosed = spec.IsClosed || problems.Count > 0;
        problems.AddRange(spec.Problems);
        Issuer = new IssuerOptions
        {
            Name = resource.Name,
            IsResource = true,
            Namespaces = ReadRules(spec, problems),
            Tokens = { Issuer = spec.Issuer, Audience = spec.Audience },
        };
        Resource = resource;
        Exclusion = exclusion;
        // While the issuer of the same name is in effect, it keeps serving the IDs that will be public anyway.
        var omitsPublicItems = exclusion == WorkloadClusterFindings.NameInUse && !spec.IsSuspended;
        Items = [.. spec.Endpoints.Select(endpoint => new WorkloadClusterItem(this, endpoint, problems)).Where(item => item.IsPrivate || !omitsPublicItems)];
        Keys = keys;
        Problems = problems;
        Verifier = keys is null ? null : new TokenVerifier(Issuer.Tokens, keys.Source, time, Issuer) { MinClockSkew = port.ClockSkew };
    }

    /// <summary>The resource.</summary>
    public WorkloadClusterResource Resource { get; }

    /// <summary>Its name and its valid rules.</summary>
    public IssuerOptions Issuer { get; }

    /// <summary>The items of <c>spec.endpoints</c> that reserve their IDs, including invalid ones.</summary>
    public WorkloadClusterItem[] Items { get; }

    /// <summary>Its keys; null if the spec has no valid source, or the server has no use for them.</summary>
    public WorkloadClusterKeySet? Keys { get; }

    /// <summary>Verifies its tokens; null without <see cref="Keys"/>.</summary>
    public TokenVerifier? Verifier { get; }

    /// <summary>The mistakes in its name and spec.</summary>
    public IReadOnlyList<string> Problems { get; }

    /// <summary>True if one of the <see cref="Problems"/> denies all access.</summary>
    public bool IsClosed { get; }

    /// <summary>Why the resource is not in effect, whatever its spec says; null if it is.</summary>
    public WorkloadClusterFinding? Exclusion { get; }

    /// <summary>A text from the spec, fit for a message.</summary>
    public static string Show(string text) => PrintableText.Of(TokenVerifier.Cut(text));

    /// <summary>True if a token with this <c>iss</c> can be the cluster's.</summary>
    public bool AcceptsIssuer(string issuer) => Issuer.Tokens.AcceptsIssuer(issuer);

    /// <summary>True if <paramref name="audiences"/> has the required one. As for the verifier, they may differ by a trailing slash.</summary>
    public bool AcceptsAudience(IEnumerable<string> audiences)
    {
        var required = Issuer.Tokens.Audience;
        return audiences.Any(audience => audience == required || audience == $"{required}/" || $"{audience}/" == required);
    }

    /// <summary>True if both permit the same endpoints to the same namespaces.</summary>
    public bool HasRulesOf(WorkloadClusterTerms other) => Issuer.Namespaces.Count == other.Issuer.Namespaces.Count
        && Issuer.Namespaces.All(rule => other.Issuer.Namespaces.GetValueOrDefault(rule.Key)?.SequenceEqual(rule.Value) == true);

    private static IEnumerable<string> FindGraveProblems(WorkloadClusterResource resource, WorkloadClusterPort port)
    {
        if (resource.Name.Length > IssuerRules.MaxNameLength)
            yield return $"metadata.name has {resource.Name.Length} characters: the maximum is {IssuerRules.MaxNameLength}";
        var audience = resource.Spec.Audience.TrimEnd('/');
        if (audience == AuthSettings.ControllerAudience || audience == port.ClientAudience.TrimEnd('/'))
            yield return $"spec.audience is '{Show(audience)}', which belongs to clients or the controller: expected the audience of the agents' tokens";
    }

    private static Dictionary<string, IReadOnlyList<string>> ReadRules(WorkloadClusterSpec spec, List<string> problems)
    {
        var rules = spec.Namespaces.ToDictionary(static rule => rule.Key, rule => ReadRule(rule.Key, rule.Value, problems));
        // A rule with an invalid name may have been meant to exempt some namespace from "*".
        if (!rules.Keys.All(IssuerRules.IsNamespace))
            rules.Remove("*");
        return rules;
    }

    private static IReadOnlyList<string> ReadRule(string @namespace, IReadOnlyList<string> endpoints, List<string> problems)
    {
        if (!IssuerRules.IsNamespace(@namespace))
            problems.Add($"spec.namespaces has '{Show(@namespace)}': expected a namespace's full name in lower case, or * for all others");
        var invalid = endpoints.Where(static endpoint => !EndpointPatterns.TryParse([endpoint], out _, out _)).ToArray();
        if (invalid.Length == 0)
            return endpoints;
        problems.Add($"spec.namespaces.{Show(@namespace)} has '{Show(invalid[0])}': expected an endpoint ID ({EndpointId.Rule}) or a prefix such as 'shop-*'");
        return [.. endpoints.Except(invalid)];
    }
}
