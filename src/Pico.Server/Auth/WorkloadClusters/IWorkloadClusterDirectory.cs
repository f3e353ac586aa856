using Pico.Model;
using Pico.Server.Auth.Issuers;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>Lists the workload clusters, and finds them by name. Only the catalog finds one by an endpoint ID.</summary>
internal interface IWorkloadClusterDirectory
{
    /// <summary>Raised on the thread pool after <see cref="All"/> may have changed. Several changes can cause one event.</summary>
    event Action? Changed;

    /// <summary>True if resources can admit agents at this port.</summary>
    bool IsEnabled { get; }

    /// <summary>True while resources can admit agents, but have not been read yet, also if the server has stopped waiting for them.</summary>
    bool AwaitsList { get; }

    /// <summary>The resources, and the issuers with <c>namespaces</c>, sorted by name.</summary>
    IReadOnlyList<WorkloadClusterSetup> All { get; }

    /// <summary>The name and rules of each resource.</summary>
    IEnumerable<IssuerOptions> Resources { get; }

    /// <summary>The workload cluster of that name; null if there is none.</summary>
    WorkloadClusterSetup? Find(string name);

    /// <summary>What the status of the resource <paramref name="name"/> says of its connection; null if it says nothing.</summary>
    WorkloadClusterConnection? StoredOf(string name);
}
