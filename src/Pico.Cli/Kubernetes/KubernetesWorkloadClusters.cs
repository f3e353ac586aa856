using Pico.Kubernetes.Discovery;
using Pico.Model;
using Pico.Model.WorkloadClusters;
using Pico.Server.Auth.WorkloadClusters;

namespace Pico.Cli.Kubernetes;

/// <summary>Supplies the server's workload clusters from PicoWorkloadCluster resources.</summary>
internal sealed class KubernetesWorkloadClusters(WorkloadClusterResources resources) : IWorkloadClusterSource
{
    /// <inheritdoc/>
    public Task Denied => resources.Denied;

    /// <inheritdoc/>
    public WorkloadClusterConnection? StoredOf(string name) => resources.StoredOf(name);

    /// <inheritdoc/>
    public Task RunAsync(Action<IReadOnlyCollection<WorkloadClusterResource>> apply, CancellationToken stop) => resources.RunAsync(apply, stop);
}
