namespace Pico.ClusterTests.Fixtures;

/// <summary>Turns the words of <c>kubectl get</c> into paths of the API. An empty namespace stands for all.</summary>
internal static class ApiPaths
{
    private const string Core = "/api/v1";

    // The first name of each resource is the one in its path.
    private static readonly (string Group, bool IsNamespaced, string[] Names)[] Resources =
    [
        (Core, true, ["configmaps", "configmap"]),
        (Core, true, ["endpoints"]),
        (Core, true, ["events"]),
        (Core, false, ["namespaces", "namespace"]),
        (Core, false, ["nodes", "node"]),
        (Core, true, ["pods", "pod"]),
        (Core, true, ["resourcequotas", "resourcequota"]),
        (Core, true, ["secrets", "secret"]),
        (Core, true, ["serviceaccounts", "serviceaccount"]),
        (Core, true, ["services", "service"]),
        ("/apis/admissionregistration.k8s.io/v1", false, ["mutatingwebhookconfigurations"]),
        ("/apis/apiextensions.k8s.io/v1", false, ["customresourcedefinitions", "crd"]),
        ("/apis/apps/v1", true, ["deployments", "deployment"]),
        ("/apis/apps/v1", true, ["replicasets"]),
        ("/apis/autoscaling/v1", true, ["horizontalpodautoscalers", "hpa"]),
        ("/apis/batch/v1", true, ["jobs", "job"]),
        ("/apis/coordination.k8s.io/v1", true, ["leases", "lease"]),
        ("/apis/discovery.k8s.io/v1", true, ["endpointslices"]),
        ("/apis/networking.k8s.io/v1", true, ["networkpolicies", "networkpolicy"]),
        ("/apis/pico.dev/v1alpha1", true, ["picocustomers", "pcu"]),
        ("/apis/pico.dev/v1alpha1", true, ["picoendpoints", "pep"]),
        ("/apis/pico.dev/v1alpha1", true, ["picoworkloadclusters", "pwc"]),
        ("/apis/policy/v1", true, ["poddisruptionbudgets", "poddisruptionbudget", "pdb"]),
        ("/apis/rbac.authorization.k8s.io/v1", true, ["rolebindings", "rolebinding"]),
    ];

    /// <summary>The path of one object, such as <c>deployment/web</c>.</summary>
    public static string One(string @namespace, string name) => name.Split('/') is [var resource, var only]
        ? $"{Of(@namespace, resource)}/{only}"
        : throw new ArgumentException($"'{name}' is not RESOURCE/NAME.", nameof(name));

    /// <summary>The path and query of each resource in words such as <c>pods,services -l app=web</c>, or of a list with only <c>pod/web</c>.</summary>
    public static IEnumerable<string> Lists(string @namespace, string what)
    {
        var (resources, query) = what.Split(' ') switch
        {
            [var name] when name.Split('/') is [var resource, var only] => (resource, $"fieldSelector=metadata.name%3D{only}"),
            [var all] => (all, ""),
            [var some, "-l", var labels] => (some, $"labelSelector={Uri.EscapeDataString(labels)}"),
            [var some, "--field-selector", var fields] => (some, $"fieldSelector={Uri.EscapeDataString(fields)}"),
            _ => throw new ArgumentException($"'{what}' has more than resources and one selector.", nameof(what)),
        };
        return resources.Split(',').Select(resource => $"{Of(@namespace, resource)}?{query}");
    }

    private static string Of(string @namespace, string resource)
    {
        var (group, isNamespaced, names) = Resources.FirstOrDefault(r => r.Names.Contains(resource));
        if (names is null)
            throw new ArgumentException($"Add the resource '{resource}' to {nameof(ApiPaths)}.", nameof(resource));
        return isNamespaced && @namespace.Length > 0 ? $"{group}/namespaces/{@namespace}/{names[0]}" : $"{group}/{names[0]}";
    }
}
