using System.Text.Json.Nodes;

namespace Pico.Benchmarks.Scale.Controller;

/// <summary>The size of a cluster. Each Service has a Deployment and an EndpointSlice, and every three share a namespace.</summary>
/// <param name="OtherPods">The pods that do not use Pico.</param>
/// <param name="AnnotatedPods">The pods with an agent.</param>
internal sealed record ClusterSize(int OtherPods, int AnnotatedPods)
{
    /// <summary>How many pods that do not use Pico share a Service.</summary>
    public const int PodsPerService = 5;

    /// <summary>The number of Services.</summary>
    public int Services => OtherPods / PodsPerService;
}

/// <summary>Fills a cluster. One sample of each kind passes through the API server and the webhook, and its copies go straight into etcd.</summary>
internal sealed class ClusterContent(ControlPlane plane, int agentPort)
{
    private const string Namespace = "samples";
    private const string Pods = $"/api/v1/namespaces/{Namespace}/pods";
    private const string ReadyAnnotation = "pico.dev/ready";
    private const int ServicesPerNamespace = 3;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    // The samples of an application's objects, by their prefix in etcd.
    private readonly Dictionary<string, string> _application = [];
    private string _namespace = "";
    private string _otherPod = "";
    private string _annotatedPod = "";
    private ClusterSize _size = new(0, 0);

    /// <summary>The size of a pod that does not use Pico, as JSON.</summary>
    public int PodBytes => _otherPod.Length;

    /// <summary>Creates the samples. A controller must be running.</summary>
    public async Task CreateSamplesAsync(CancellationToken cancellationToken)
    {
        _namespace = await CreateAsync("/api/v1/namespaces", $$"""{"metadata": {"name": "{{Namespace}}"} }""");
        await CreateAsync($"/api/v1/namespaces/{Namespace}/serviceaccounts", """{"metadata": {"name": "default"}}""");
        _application["services/specs"] = await CreateAsync($"/api/v1/namespaces/{Namespace}/services", SampleObjects.Service);
        _application["endpointslices"] = await CreateAsync($"/apis/discovery.k8s.io/v1/namespaces/{Namespace}/endpointslices", SampleObjects.EndpointSlice);
        _application["deployments"] = await CreateAsync($"/apis/apps/v1/namespaces/{Namespace}/deployments", SampleObjects.Deployment());
        _otherPod = await RunPodAsync(SampleObjects.Pod("other", "{}"), cancellationToken);

        var annotations = $$"""{"pico.dev/endpoints": "{{SampleObjects.Name}}/8080", "pico.dev/agent-port": "{{agentPort}}"}""";
        var annotated = SampleObjects.Pod("annotated", annotations);
        await Eventually.TrueAsync("the webhook injects an agent", Patience, token => IsInjectedAsync(annotated, token));
        await RunPodAsync(annotated, cancellationToken);
        _annotatedPod = (await WaitForControllerAsync(cancellationToken)).ToJsonString();

        async Task<string> CreateAsync(string path, string json) => (await plane.CreateAsync(path, json, cancellationToken)).ToJsonString();
    }

    /// <summary>Adds objects until the cluster has <paramref name="size"/>.</summary>
    public async Task GrowAsync(ClusterSize size, CancellationToken cancellationToken)
    {
        var before = _size;
        _size = size;
        var applications = Between(before.Services, size.Services).SelectMany(CopyApplication);
        var otherPods = Between(before.OtherPods, size.OtherPods).Select(CopyOtherPod);
        var annotatedPods = Between(before.AnnotatedPods, size.AnnotatedPods).Select(CopyAnnotatedPod);
        await plane.Etcd.PutAsync(applications.Concat(otherPods).Concat(annotatedPods), cancellationToken);

        // Lists can fail while the API server's cache catches up. With the version 0, the answer comes from that cache.
        var mark = $"{Guid.NewGuid()}";
        await plane.PatchAsync($"{Pods}/other", $$"""{"metadata": {"labels": {"mark": "{{mark}}"} } }""", cancellationToken);
        await Eventually.TrueAsync("the API server's cache is current", Patience, async token =>
            (string?)(await plane.GetAsync($"{Pods}/other?resourceVersion=0", token))["metadata"]!["labels"]!["mark"] == mark);
    }

    /// <summary>Changes pods that do not use Pico, and waits until the controller has seen that.</summary>
    public async Task ChangeOtherPodsAsync(int changes, CancellationToken cancellationToken)
    {
        await plane.Etcd.PutAsync(Enumerable.Range(0, changes).Select(n => CopyOtherPod(n % _size.OtherPods)), cancellationToken);
        await WaitForControllerAsync(cancellationToken);
    }

    // The API server rejects the pod until it reaches the webhook and trusts its certificate.
    private async Task<bool> IsInjectedAsync(string pod, CancellationToken cancellationToken)
    {
        try
        {
            return (await plane.CreateAsync($"{Pods}?dryRun=All", pod, cancellationToken))["spec"]!["initContainers"] is not null;
        }
        catch (BenchmarkException e) when (e.Message.Contains("injector.pico.dev", StringComparison.Ordinal))
        {
            return false;
        }
    }

    // Removes the sample pod's readiness annotation, and returns the pod when it is back. The controller has then seen all earlier changes of pods.
    private async Task<JsonNode> WaitForControllerAsync(CancellationToken cancellationToken)
    {
        var pod = await plane.PatchAsync($"{Pods}/annotated", $$"""{"metadata": {"annotations": {"{{ReadyAnnotation}}": null} } }""", cancellationToken);
        await Eventually.TrueAsync("the controller annotates the pod", Patience, async token =>
        {
            pod = await plane.GetAsync($"{Pods}/annotated", token);
            return (string?)pod["metadata"]!["annotations"]![ReadyAnnotation] == "true";
        });
        return pod;
    }

    private static IEnumerable<int> Between(int first, int end) => Enumerable.Range(first, end - first);

    private static string NamespaceOf(int app) => $"team-{app / ServicesPerNamespace}";

    private static (string Key, string Json) Copy(string prefix, string sample, int app, string name)
    {
        var copy = JsonNode.Parse(sample
            .Replace(SampleObjects.Name, $"app-{app}", StringComparison.Ordinal)
            .Replace($"\"{Namespace}\"", $"\"{NamespaceOf(app)}\"", StringComparison.Ordinal))!;
        var metadata = copy["metadata"]!.AsObject();
        metadata["name"] = name;
        metadata["uid"] = Guid.NewGuid();
        metadata.Remove("resourceVersion");
        return (metadata["namespace"] is { } @namespace ? $"/registry/{prefix}/{@namespace}/{name}" : $"/registry/{prefix}/{name}", copy.ToJsonString());
    }

    private IEnumerable<(string Key, string Json)> CopyApplication(int app)
    {
        var objects = _application.Select(sample => Copy(sample.Key, sample.Value, app, $"app-{app}"));
        return app % ServicesPerNamespace == 0 ? objects.Prepend(Copy("namespaces", _namespace, app, NamespaceOf(app))) : objects;
    }

    private (string Key, string Json) CopyOtherPod(int number) => Copy("pods", _otherPod, number / ClusterSize.PodsPerService, $"other-{number}");

    private (string Key, string Json) CopyAnnotatedPod(int number)
    {
        var app = number % Math.Min(AgentStatusPorts.Applications, _size.Services);
        var sample = _annotatedPod.Replace($"{AgentStatusPorts.AddressOf(0)}", $"{AgentStatusPorts.AddressOf(app)}", StringComparison.Ordinal);
        return Copy("pods", sample, app, $"annotated-{number}");
    }

    private async Task<string> RunPodAsync(string manifest, CancellationToken cancellationToken)
    {
        var pod = await plane.CreateAsync(Pods, manifest, cancellationToken);
        var status = SampleObjects.RunningStatus(pod, $"{AgentStatusPorts.AddressOf(0)}");
        return (await plane.PatchAsync($"{Pods}/{pod["metadata"]!["name"]}/status", status, cancellationToken)).ToJsonString();
    }
}
