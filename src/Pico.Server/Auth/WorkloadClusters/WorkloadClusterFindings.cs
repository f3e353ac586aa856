using Pico.Core;
using Pico.Model;
using Pico.Model.WorkloadClusters;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>Says for the status what is wrong with each workload cluster's definition. It has no side effects.</summary>
internal static class WorkloadClusterFindings
{
    /// <summary>A key server or a spec can cause any number of problems, and each status report carries the message.</summary>
    private const int MaxDetailLength = 600;

    /// <summary>For each resource of a port that asks for no token.</summary>
    public static WorkloadClusterFinding AuthenticationOff { get; } = WorkloadClusterFinding.Of(
        HealthCause.AuthenticationOff,
        "The upstream port requires no token, so this resource has no effect, and any agent can connect. "
        + "Set auth.serviceAccounts.enabled in the chart, or give the port a key.");

    /// <summary>For the newest resources, if there are too many.</summary>
    public static WorkloadClusterFinding OverLimit { get; } = WorkloadClusterFinding.Of(
        HealthCause.OverLimit,
        $"The servers accept only the oldest {WorkloadClusterResource.MaxCount} PicoWorkloadClusters. Delete those that are no longer needed.");

    /// <summary>For a resource with the name of an issuer in the options.</summary>
    public static WorkloadClusterFinding NameInUse { get; } = WorkloadClusterFinding.Of(
        HealthCause.NameInUse, "An issuer in the servers' options has this name. Give the resource another name.");

    /// <summary>Describes each workload cluster once. An issuer and the resource that waits for its name are one cluster.</summary>
    /// <param name="configured">The issuers in the options, in their order of precedence.</param>
    /// <param name="resources">The resources, in their order of precedence.</param>
    public static IEnumerable<WorkloadClusterSetup> Describe(IReadOnlyList<ConfiguredIssuer> configured, IReadOnlyList<WorkloadClusterTerms> resources)
    {
        var inOptions = configured.Where(static issuer => issuer.IsWorkloadCluster).ToArray();
        if (inOptions.Length == 0 && resources.Count == 0)
            yield break;
        var rivals = new KeyRivals(configured, resources);
        var byName = resources.ToDictionary(static terms => terms.Resource.Name);
        foreach (var issuer in inOptions)
        {
            var setup = AddFindings(new(issuer.Named!.Name, IsResource: false), issuer.Keys, issuer.Named, rivals);
            yield return byName.Remove(setup.Name, out var waiting) ? AddResource(setup, waiting) with { Waiting = ExplainWait(waiting, issuer) } : setup;
        }

        foreach (var (name, terms) in byName)
        {
            var setup = AddResource(new(name, IsResource: true) { Fault = terms.Exclusion ?? FindInSpec(terms) }, terms);
            yield return terms.Exclusion is null ? AddFindings(setup, terms.Keys?.Source, terms.Issuer, rivals) : setup;
        }
    }

    private static WorkloadClusterSetup AddResource(WorkloadClusterSetup setup, WorkloadClusterTerms terms) =>
        setup with { Uid = terms.Resource.Uid, Generation = terms.Resource.Generation, IsSuspended = terms.Resource.Spec.IsSuspended };

    private static WorkloadClusterSetup AddFindings(WorkloadClusterSetup setup, TokenKeys? keys, IssuerOptions issuer, KeyRivals rivals)
    {
        setup = Add(setup, rivals.Find(issuer, out var isShutOut), isShutOut);
        foreach (var source in keys?.Sources ?? [])
        {
            var isBrokenHere = source is not RemoteKeySource && source.Failure is not null;
            setup = Add(setup, FindInKeys(source), isFault: isBrokenHere || !keys!.All.Any());
        }

        return setup;
    }

    private static WorkloadClusterSetup Add(WorkloadClusterSetup setup, WorkloadClusterFinding? finding, bool isFault) =>
        isFault ? setup with { Fault = setup.Fault ?? finding } : setup with { Warning = setup.Warning ?? finding };

    private static WorkloadClusterFinding? FindInSpec(WorkloadClusterTerms terms) =>
        terms.Problems.Count == 0 ? null : WorkloadClusterFinding.Of(HealthCause.InvalidSpec, $"The resource is invalid: {Join(terms.Problems)}.");

    private static WorkloadClusterFinding? FindInKeys(KeySource source)
    {
        if (source.Failure is { } failure)
        {
            var kept = source.Keys.Count > 0 ? " The previous keys stay in use." : "";
            var cause = source is RemoteKeySource ? HealthCause.KeysUnreachable : HealthCause.InvalidKeys;
            return WorkloadClusterFinding.Of(cause, $"Cannot read the keys from {source.Name}: {Join([failure])}.{kept}");
        }

        return source.IsUnread || source.Keys.Count > 0
            ? null
            : WorkloadClusterFinding.Of(
                HealthCause.InvalidKeys, $"There is no usable key in {source.Name}: {Join(source.Skipped.DefaultIfEmpty("it is empty or missing"))}.");
    }

    // A mistake in the resource would otherwise show only after the issuer is gone.
    private static WorkloadClusterFinding ExplainWait(WorkloadClusterTerms waiting, ConfiguredIssuer issuer)
    {
        var message = "An issuer in auth.issuers has this name. Until that issuer is removed, only this resource's 'suspended' field applies.";
        if (Array.Exists(waiting.Items, static item => item.IsPrivate))
            message += " Its private items in spec.endpoints are offline until then.";
        if (!waiting.AcceptsAudience([issuer.Rules.Audience]))
            message += $" First set spec.audience to the issuer's audience, '{issuer.Rules.Audience}'.";
        if ((FindInSpec(waiting) ?? waiting.Keys?.Source.Sources.Select(FindInKeys).Single()) is { } fault)
            message += $" {fault.Message}";
        return NameInUse with { Message = message };
    }

    private static string Join(IEnumerable<string> details)
    {
        var text = string.Join("; ", details).TrimEnd('.');
        return PrintableText.Of(PrintableText.Shorten(text, MaxDetailLength));
    }
}
