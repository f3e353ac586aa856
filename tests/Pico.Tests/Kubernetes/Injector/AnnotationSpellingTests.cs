using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Pico.Cli.Verbs;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Injector;
using Pico.Kubernetes.Observing;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Injector;

/// <summary>An annotation is read as people type it, and the sidecar gets what any version understands.</summary>
public sealed class AnnotationSpellingTests
{
    private const string Ports = "[{name: http, containerPort: 8080}, {name: pg, containerPort: 5432}, {name: dns, containerPort: 53, protocol: UDP}]";

    private readonly PodInjector _injector =
        new(new() { ClientAudience = "clients" }, new([]), ControllerVerb.AgentOptions, static () => "0123456789abcdef", new("edge"));

    [Theory]
    [InlineData("web/8080,", "web/8080")]
    [InlineData("web/8080,\n admin/9090,\n", "web/8080,admin/9090")]
    [InlineData("web/8080, admin/9090", "web/8080, admin/9090")]
    [InlineData("web/http", "web/8080")]
    [InlineData("web/http?health=/ready,db/tcp://pg", "web/8080?health=/ready,db/tcp://localhost:5432")]
    [InlineData("web/https://localhost:http,db/tcp://127.0.0.1:pg", "web/https://localhost:8080,db/tcp://127.0.0.1:5432")]
    [InlineData("web/http://pg", "web/http://pg")]
    [InlineData("$(NAMESPACE)-web/http, api-$(NAMESPACE)/9090", "shop-web/8080,api-shop/9090")]
    [InlineData("$(CLUSTER_NAME)-$(NAMESPACE)/http", "edge-shop/8080")]
    public void Endpoints_AsPeopleTypeThem_ReachTheAgentResolved_AndAreNoDrift(string written, string expected)
    {
        var pod = Inject("pico.dev/endpoints", written);

        Assert.Equal(expected, AnnotationDrift.EndpointsOf(pod));
        Assert.Null(pod.GetAnnotation("pico.dev/problems"));
        Assert.Empty(AnnotationDrift.Find(pod, new("edge")));
    }

    [Fact]
    public void Forward_WithTheNamespaceAndAFinalComma_ReachesTheForwarderResolved_AndIsNoDrift()
    {
        var pod = Inject("pico.dev/forward", "15432=$(NAMESPACE)-db, 8443=$(NAMESPACE)-net/wiki.corp:443,");

        Assert.Equal(["forward", "15432=shop-db", "8443=shop-net/wiki.corp:443"], SidecarLayout.Forwarder.Find(pod.Spec)!.Args);
        Assert.Empty(AnnotationDrift.Find(pod, default));
    }

    [Theory]
    [InlineData(
        "web/htp?access=token",
        "\"web/htp\" is not valid: no container has a TCP port named htp, so specify the port's number, or one of these names: http, pg")]
    [InlineData("web/tcp://dns", "no container has a TCP port named dns")]
    [InlineData("web/api.$(NAMESPACE):80", "($(NAMESPACE) is replaced only in an endpoint ID")]
    [InlineData("$(NAMESPACE)-web:8080", "(use pico.dev/endpoints: \"$(NAMESPACE)-web/8080\")")]
    [InlineData("$(NAMESPACE)-an-id-that-fits-only-without-the-name-of-its-own-namespaces/80", "shop-an-id")]
    [InlineData(",", "NAME/PORT")]
    public void Endpoints_ThatCannotBeResolved_DenyThePod(string written, string expected)
    {
        var result = _injector.Inject(Pod("pico.dev/endpoints", written), "shop");

        Assert.Equal(InjectionOutcome.Denied, result.Outcome);
        Assert.Contains(expected, Assert.Single(result.Problems), StringComparison.Ordinal);
    }

    private static JsonObject Pod(string name, string value)
    {
        var pod = Manifests.Parse($"metadata: {{annotations: {{}} }}\nspec: {{containers: [{{name: app, ports: {Ports} }}]}}");
        pod["metadata"]!["annotations"]![name] = value;
        return pod;
    }

    // The API server fills in the namespace after admission.
    private V1Pod Inject(string name, string value)
    {
        var pod = Pod(name, value);
        var result = _injector.Inject(pod, "shop");
        Assert.Empty(result.Problems);
        var stored = KubernetesJson.Deserialize<V1Pod>(Rfc6902.Apply(pod, result.Patch!).ToJsonString());
        stored.Metadata.NamespaceProperty = "shop";
        return stored;
    }
}
