using k8s.Models;

namespace Pico.Kubernetes.Resources;

/// <summary>Every kind that Pico reads or writes; docs/permissions.md says which permission each needs.</summary>
internal static class ResourceTypes
{
    public static readonly ResourceType<PicoEndpoint> PicoEndpoints = new("pico.dev", "v1alpha1", "picoendpoints", "PicoEndpoint");
    public static readonly ResourceType<PicoCustomer> PicoCustomers = new("pico.dev", "v1alpha1", "picocustomers", "PicoCustomer");
    public static readonly ResourceType<PicoWorkloadCluster> PicoWorkloadClusters = new("pico.dev", "v1alpha1", "picoworkloadclusters", "PicoWorkloadCluster");
    public static readonly ResourceType<V1Pod> Pods = new("", "v1", "pods", "Pod");
    public static readonly ResourceType<V1Service> Services = new("", "v1", "services", "Service");
    public static readonly ResourceType<V1ConfigMap> ConfigMaps = new("", "v1", "configmaps", "ConfigMap");
    public static readonly ResourceType<V1Secret> Secrets = new("", "v1", "secrets", "Secret");
    public static readonly ResourceType<V1ServiceAccount> ServiceAccounts = new("", "v1", "serviceaccounts", "ServiceAccount");
    public static readonly ResourceType<V1Node> Nodes = new("", "v1", "nodes", "Node");

    // Events get no bookmarks, so their next watch often begins with a list, which reads all Events from etcd. No access depends on them.
    // A longer watch would be left alone on a connection past its lifetime, which no ping tests or keeps open.
    public static readonly ResourceType<Corev1Event> Events = new("", "v1", "events", "Event") { WatchDuration = TimeSpan.FromMinutes(6) };

    public static readonly ResourceType<V1Deployment> Deployments = new("apps", "v1", "deployments", "Deployment");
    public static readonly ResourceType<V1ReplicaSet> ReplicaSets = new("apps", "v1", "replicasets", "ReplicaSet");
    public static readonly ResourceType<V1StatefulSet> StatefulSets = new("apps", "v1", "statefulsets", "StatefulSet");
    public static readonly ResourceType<V1DaemonSet> DaemonSets = new("apps", "v1", "daemonsets", "DaemonSet");
    public static readonly ResourceType<V1EndpointSlice> EndpointSlices = new("discovery.k8s.io", "v1", "endpointslices", "EndpointSlice");
    public static readonly ResourceType<V1PodDisruptionBudget> DisruptionBudgets = new("policy", "v1", "poddisruptionbudgets", "PodDisruptionBudget");
    public static readonly ResourceType<V1Namespace> Namespaces = new("", "v1", "namespaces", "Namespace");
    public static readonly ResourceType<V1ClusterRole> ClusterRoles = new("rbac.authorization.k8s.io", "v1", "clusterroles", "ClusterRole");
    public static readonly ResourceType<V1NetworkPolicy> NetworkPolicies = new("networking.k8s.io", "v1", "networkpolicies", "NetworkPolicy");
    public static readonly ResourceType<V1Lease> Leases = new("coordination.k8s.io", "v1", "leases", "Lease");

    public static readonly ResourceType<V1MutatingWebhookConfiguration> MutatingWebhooks =
        new("admissionregistration.k8s.io", "v1", "mutatingwebhookconfigurations", "MutatingWebhookConfiguration");
}
