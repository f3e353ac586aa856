using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Observing;

/// <summary>What a worker looks at.</summary>
internal enum WorkKind
{
    /// <summary>A PicoEndpoint.</summary>
    Endpoint,

    /// <summary>The Service, NetworkPolicy and status of a remote PicoEndpoint.</summary>
    Remote,

    /// <summary>A PicoCustomer.</summary>
    Customer,

    /// <summary>A PicoWorkloadCluster.</summary>
    WorkloadCluster,

    /// <summary>A namespace's ConfigMap; the key is the namespace.</summary>
    Namespace,

    /// <summary>A pod that asks for an agent.</summary>
    Pod,

    /// <summary>A namespace's copies of pull secrets; the key is the namespace.</summary>
    PullSecrets,

    /// <summary>A namespace's agents that no PicoEndpoint owns; the key is the namespace.</summary>
    Leftovers,

    /// <summary>The problems of the whole cluster.</summary>
    Cluster,
}

internal readonly record struct WorkItem(WorkKind Kind, ObjectKey Key)
{
    /// <summary>The namespace that the work is in; empty for the cluster.</summary>
    public string Namespace => Key.Namespace.Length > 0 ? Key.Namespace : Key.Name;

    public static WorkItem OfNamespace(string @namespace) => new(WorkKind.Namespace, new ObjectKey("", @namespace));

    public override string ToString() => $"{Kind} {Key}";
}
