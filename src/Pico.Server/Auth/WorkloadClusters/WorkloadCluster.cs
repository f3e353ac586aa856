namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>A PicoWorkloadCluster from its creation to its deletion. A later resource of the same name is another instance. Thread-safe.</summary>
internal sealed class WorkloadCluster(WorkloadClusterTerms terms)
{
    /// <summary>Its current generation, or its last one.</summary>
    public WorkloadClusterTerms Terms { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = terms;

    /// <summary>True once it has been deleted.</summary>
    public bool IsDeleted { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
}
