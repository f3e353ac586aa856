using Pico.Cli.Verbs;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Injector;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Injector;

/// <summary>Sidecars dial the servers' Service, whose certificate may have only a public name.</summary>
public sealed class ServerNameTests
{
    [Theory]
    [InlineData("pico.dev/endpoints: web/80", "agents.example.com")]
    [InlineData("pico.dev/server-tls.server-name: mine.example.com", "mine.example.com")]
    [InlineData("pico.dev/server: wss://other.example.com", null)]
    public void Sidecar_ExpectsTheTemplatesName_OnlyAtTheTemplatesServer(string annotation, string? name)
    {
        var template = new AgentTemplate { Server = "wss://pico-upstream.pico.svc:8001", ServerName = "agents.example.com" };
        var pod = $"{{metadata: {{name: web, annotations: {{pico.dev/inject: \"true\", {annotation}}}}}, spec: {{containers: [{{name: app}}]}}}}";

        var result = new PodInjector(template, new InjectionPolicy([]), ControllerVerb.AgentOptions, static () => "0123456789abcdef")
            .Inject(Manifests.Parse(pod), "shop");

        var variables = Rfc6902.Apply(Manifests.Parse(pod), result.Patch!)["spec"]!["initContainers"]![0]!["env"]!.AsArray();
        Assert.Equal(name, (string?)variables.SingleOrDefault(variable => (string?)variable!["name"] == "PICO_SERVER_TLS_SERVER_NAME")?["value"]);
    }
}
