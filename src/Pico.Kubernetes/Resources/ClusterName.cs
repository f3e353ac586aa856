using Pico.Model.Customers;

namespace Pico.Kubernetes.Resources;

/// <summary>
/// A workload cluster's name, which replaces <see cref="Placeholder"/> at the start of an endpoint ID. The controller replaces it as it reads an object,
/// and writes no spec or annotation back, so GitOps tools see no drift.
/// </summary>
/// <param name="Value">The name; null or empty if the cluster has none.</param>
internal readonly record struct ClusterName(string? Value)
{
    /// <summary>What manifests write instead of the name.</summary>
    public const string Placeholder = "$(CLUSTER_NAME)";

    /// <summary>Where <see cref="Placeholder"/> may stand, for messages.</summary>
    public const string Rule = $"{Placeholder} is replaced only at the start of an endpoint ID, before a hyphen, as in {Placeholder}-web";

    /// <summary>True if <paramref name="text"/> has the placeholder anywhere.</summary>
    public static bool IsIn(string text) => text.Contains(Placeholder, StringComparison.Ordinal);

    /// <summary>Returns the real ID. If there is none, it returns <paramref name="id"/> and the reason.</summary>
    public (string Id, string? Problem) Resolve(string id)
    {
        if (!IsIn(id))
            return (id, null);
        if (!id.StartsWith($"{Placeholder}-", StringComparison.Ordinal) || IsIn(id[Placeholder.Length..]))
            return (id, Rule);
        if (string.IsNullOrEmpty(Value))
            return (id, "the chart's value clusterName is not set: set it if this is a workload cluster, or write the ID in full");
        var resolved = Value + id[Placeholder.Length..];
        const int Limit = CustomerRules.MaxIdLength;
        return resolved.Length <= Limit
            ? (resolved, null)
            : (id, $"with the clusterName {Value}, the ID has {resolved.Length} characters, and the limit is {Limit}: shorten the ID or the name");
    }

    /// <summary>
    /// Resolves the resource's ID in place. If only this name is at fault, a resource whose agents already have its present spec keeps their ID,
    /// because they may be the only way into the cluster to correct the name.
    /// </summary>
    /// <remarks>
    /// The evidence is the stored status, which earlier versions also wrote, and which outlasts a restart. Any edit of the spec raises the
    /// generation and so ends the exception: agents never go on with an <c>access</c> that the spec no longer has.
    /// </remarks>
    public void Resolve(PicoEndpoint endpoint)
    {
        var spec = endpoint.Spec;
        if (spec.EndpointId is not { } written)
            return;
        (spec.EndpointId, spec.IdProblem) = Resolve(written);
        if (!written.StartsWith(Placeholder, StringComparison.Ordinal))
            return;
        spec.IdTemplate = written;
        if (spec.IdProblem is null or Rule || !endpoint.IsProgrammed)
            return;
        // The claim is written separately, so it can still be that of an earlier spec.
        if (endpoint.Status?.Claim?.EndpointId is not { } claimed || !claimed.EndsWith(written[Placeholder.Length..], StringComparison.Ordinal))
            return;
        spec.EndpointId = claimed;
        spec.IdKeptBecause = spec.IdProblem;
        spec.IdProblem = null;
    }

    /// <summary>Resolves each ID in a value of <see cref="PicoNames.Endpoints"/>. If one fails, it returns the value and the reason.</summary>
    public (string Endpoints, string? Problem) ResolveAll(string endpoints)
    {
        if (!IsIn(endpoints))
            return (endpoints, null);
        var entries = endpoints.Split(',', StringSplitOptions.TrimEntries);
        for (var i = 0; i < entries.Length; i++)
        {
            // What follows the ID may hold a secret, so the message leaves it out.
            var written = entries[i].Split('/', '?', ':')[0];
            var (id, problem) = Resolve(written);
            if (problem is not null)
                return (endpoints, $"\"{written}\" is not valid: {problem}");
            entries[i] = id + entries[i][written.Length..];
        }

        return (string.Join(',', entries), null);
    }
}
