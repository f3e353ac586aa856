using System.Text.Json;
using System.Text.Json.Nodes;

namespace Pico.Benchmarks.Scale.Controller;

/// <summary>The manifests of a typical application. Its name is <see cref="Name"/>, which copies replace.</summary>
internal static class SampleObjects
{
    /// <summary>The name of the application and its objects.</summary>
    public const string Name = "sample-app";

    // With managed fields and a status, this many make a pod of 14 kB.
    private const int Variables = 48;

    private const string Since = "2026-01-01T00:00:00Z";

    private const string Labels = $$"""
        {"app": "{{Name}}", "app.kubernetes.io/name": "{{Name}}", "app.kubernetes.io/instance": "{{Name}}", "app.kubernetes.io/version": "1.4.2",
         "app.kubernetes.io/managed-by": "Helm", "helm.sh/chart": "service-2.0.1", "team": "payments", "pod-template-hash": "6f9c7d8b54"}
        """;

    /// <summary>Headless, because copies would share a cluster IP.</summary>
    public const string Service = $$"""
        {"metadata": {"name": "{{Name}}", "labels": {{Labels}} },
         "spec": {"clusterIP": "None", "selector": {"app": "{{Name}}"}, "ports": [{"name": "http", "port": 8080}]} }
        """;

    /// <summary>The Service's five pods.</summary>
    public const string EndpointSlice = $$"""
        {"metadata": {"name": "{{Name}}", "labels": {"kubernetes.io/service-name": "{{Name}}"} },
         "addressType": "IPv4", "ports": [{"name": "http", "port": 8080}],
         "endpoints": [{"addresses": ["10.1.0.1"]}, {"addresses": ["10.1.0.2"]}, {"addresses": ["10.1.0.3"]},
                       {"addresses": ["10.1.0.4"]}, {"addresses": ["10.1.0.5"]}]}
        """;

    /// <summary>As <c>kubectl apply</c> sends it, with a copy of itself in an annotation.</summary>
    public static string Deployment()
    {
        var spec = $$"""{"selector": {"matchLabels": {"app": "{{Name}}"} }, "template": {{Pod("", "{}")}} }""";
        var annotations = $$"""{"kubectl.kubernetes.io/last-applied-configuration": {{JsonSerializer.Serialize(spec)}} }""";
        return $$"""{"metadata": {"name": "{{Name}}", "labels": {{Labels}}, "annotations": {{annotations}} }, "spec": {{spec}} }""";
    }

    /// <summary>A pod with one container. <paramref name="annotations"/> is a JSON object.</summary>
    public static string Pod(string name, string annotations)
    {
        const string Probe = """{"httpGet": {"path": "/health", "port": 8080}}""";
        var variables = Enumerable.Range(0, Variables)
            .Select(n => new { name = $"SERVICE_SETTING_NUMBER_{n}", value = $"https://{Guid.NewGuid():N}.example/v1" });
        return $$"""
            {"metadata": {"name": "{{name}}", "labels": {{Labels}}, "annotations": {{annotations}} },
             "spec": {"containers": [{
               "name": "app", "image": "app:1.4.2", "ports": [{"containerPort": 8080}], "readinessProbe": {{Probe}}, "livenessProbe": {{Probe}},
               "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}, "limits": {"memory": "512Mi"} },
               "env": {{JsonSerializer.Serialize(variables)}} }]} }
            """;
    }

    /// <summary>The patch by which a kubelet reports that all containers of <paramref name="pod"/> are ready.</summary>
    public static string RunningStatus(JsonNode pod, string address)
    {
        string[] conditions = ["Ready", "ContainersReady", "Initialized", "PodScheduled"];
        var status = new
        {
            phase = "Running",
            podIP = address,
            startTime = Since,
            conditions = conditions.Select(type => new { type, status = "True", lastTransitionTime = Since }),
            containerStatuses = pod["spec"]!["containers"]!.AsArray().Select(RunningContainer),
            initContainerStatuses = (pod["spec"]!["initContainers"]?.AsArray() ?? []).Select(RunningContainer),
        };
        return JsonSerializer.Serialize(new { status });
    }

    private static object RunningContainer(JsonNode? container) => new
    {
        name = container!["name"],
        image = container["image"],
        imageID = $"{container["image"]}@sha256:{new string('a', 64)}",
        containerID = $"containerd://{new string('c', 64)}",
        ready = true,
        started = true,
        state = new { running = new { startedAt = Since } },
    };
}
