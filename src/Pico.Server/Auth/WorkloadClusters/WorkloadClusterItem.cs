using Pico.Model.Customers;
using Pico.Model.WorkloadClusters;
using Pico.Server.Auth.Issuers;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>An item of a PicoWorkloadCluster's <c>spec.endpoints</c>, judged with the rest of its <see cref="WorkloadClusterTerms"/>. Immutable.</summary>
internal sealed class WorkloadClusterItem
{
    private readonly WorkloadClusterEndpoint _written;

    /// <summary>Validates <paramref name="written"/>, and adds its mistakes to <paramref name="problems"/>.</summary>
    public WorkloadClusterItem(WorkloadClusterTerms terms, WorkloadClusterEndpoint written, List<string> problems)
    {
        _written = written;
        Terms = terms;
        Id = written.IdIn(terms.Resource.Name);
        if (FindProblem() is { } problem)
            problems.Add($"the item '{WorkloadClusterTerms.Show(written.Name)}' in spec.endpoints {problem}");
        else
            Entry = new(written.Name, Id) { IsPublic = written.IsPublic };
    }

    /// <summary>The generation of the resource that has it.</summary>
    public WorkloadClusterTerms Terms { get; }

    /// <summary>The name of its cluster.</summary>
    public string Cluster => Terms.Resource.Name;

    /// <summary>Its endpoint ID.</summary>
    public string Id { get; }

    /// <summary>The item in the form of a customer's entry; null if it is invalid.</summary>
    public CustomerEndpoint? Entry { get; }

    /// <summary>The namespace whose pods may register it.</summary>
    public string Namespace => _written.Namespace;

    /// <summary>The ServiceAccounts that may reach it; empty if it is invalid.</summary>
    public IReadOnlyList<string> Clients => Entry is null ? [] : _written.Clients;

    /// <summary>True if the ID is private, whichever agent serves it. A pod can belong to another issuer that has the same key.</summary>
    public bool IsPrivate => Entry is not { IsPublic: true };

    /// <summary>True if its cluster is suspended.</summary>
    public bool IsSuspended => Terms.Resource.Spec.IsSuspended;

    /// <summary>True if its ID leads nowhere: it is invalid, or its resource is suspended or not in effect.</summary>
    public bool IsClosed => Entry is null || IsSuspended || Terms.IsClosed || Terms.Exclusion is not null;

    private string? FindProblem()
    {
        if (!_written.IsValid)
            return "is invalid, so its endpoint is unreachable";
        if (!EndpointId.IsValid(Id))
            return $"has an invalid endpoint ID: CLUSTER-NAME must be {EndpointId.Rule}";
        // Whatever dropped the item, such as a rollback, would then make the endpoint public.
        if (!_written.IsPublic && ServiceAccountToken.EndpointsOf(Terms.Issuer, Namespace).Permit(Id))
            return $"is private, but spec.namespaces also permits {Id} to the namespace {Namespace}: remove the ID or its prefix from that rule";
        return null;
    }
}
