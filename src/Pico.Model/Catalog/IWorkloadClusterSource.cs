using Pico.Model.WorkloadClusters;

namespace Pico.Model.Catalog;

/// <summary>Supplies a server with the PicoWorkloadClusters of its namespace.</summary>
public interface IWorkloadClusterSource
{
    /// <summary>Completes if waiting for the first list is of no use, because the CRD or the permission is missing. A list may still come later.</summary>
    Task Denied { get; }

    /// <summary>What the status of the resource <paramref name="name"/> says of its connection; null if it says nothing.</summary>
    WorkloadClusterConnection? StoredOf(string name);

    /// <summary>Watches the resources until <paramref name="stop"/>. After an error, watching continues and the last list stays in force.</summary>
    /// <param name="apply">Receives all resources after the first complete read and after each change of a spec, on one thread at a time.</param>
    /// <param name="stop">Cancelled when the server stops.</param>
    Task RunAsync(Action<IReadOnlyCollection<WorkloadClusterResource>> apply, CancellationToken stop);
}
