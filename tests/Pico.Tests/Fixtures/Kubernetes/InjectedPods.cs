using System.Text.Json.Nodes;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Injector;

namespace Pico.Tests.Fixtures.Kubernetes;

/// <summary>Pods of the namespace shop as the real injector leaves them, with the status that a kubelet would add.</summary>
internal static class InjectedPods
{
    /// <summary>Their collection in the API.</summary>
    public const string Path = "/api/v1/namespaces/shop/pods/";

    /// <summary>A new pod with these annotations, in YAML's flow style. By default, any value of <c>pico.dev/endpoints</c> passes.</summary>
    public static JsonObject Create(string app, string annotations, int agentPort = 8004, AgentOptionRules? rules = null)
    {
        var pod = Manifests.Parse($"metadata: {{labels: {{app: {app}}}, annotations: {{ {annotations} }} }}\nspec: {{containers: [{{name: app}}]}}");
        rules ??= new(new HashSet<string> { "endpoints" }, static (_, _) => null);
        var injector = new PodInjector(new() { Port = agentPort, ClientAudience = "clients" }, new([]), rules, static () => "0123456789abcdef");
        return Rfc6902.Apply(pod, injector.Inject(pod, "shop").Patch!);
    }

    /// <summary>Marks the pod as running on loopback, and as Ready since <paramref name="since"/>.</summary>
    public static JsonObject Ready(this JsonObject pod, DateTimeOffset since)
    {
        pod["status"] = Manifests.Parse($$"""
            phase: Running
            podIP: '127.0.0.1'
            conditions: [{type: Ready, status: 'True', lastTransitionTime: '{{since.UtcDateTime:s}}Z'}]
            initContainerStatuses: [{name: pico-agent, ready: true, state: {running: {} } }]
            containerStatuses: [{name: app, ready: true}]
            """);
        return pod;
    }
}
