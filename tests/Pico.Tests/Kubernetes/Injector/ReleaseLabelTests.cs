using Pico.Cli.Verbs;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Injector;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Injector;

/// <summary>The label by which an uninstallation finds the namespaces of its sidecars.</summary>
public sealed class ReleaseLabelTests
{
    [Theory]
    [InlineData("{app: web}")]
    [InlineData("{pico.dev/release: copied}")]
    public void Pod_ThatGetsAnAgent_IsLabeledWithTheRelease(string labels)
    {
        var injector = new PodInjector(new AgentTemplate(), new InjectionPolicy([]), ControllerVerb.AgentOptions, static () => "0123456789abcdef")
        {
            Release = "inner",
        };
        var pod = Manifests.Parse($"metadata: {{labels: {labels}, annotations: {{pico.dev/endpoints: web/80}} }}\nspec: {{containers: [{{name: web}}]}}");

        var patch = injector.Inject(pod, "shop").Patch!;

        Assert.Equal("inner", (string?)Assert.Single(patch, operation => (string?)operation!["path"] == "/metadata/labels/pico.dev~1release")!["value"]);
    }
}
