using System.Text.Json.Nodes;
using Pico.Cli.Verbs;
using Pico.Kubernetes.Injector;
using Pico.Kubernetes.Observing;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Injector;

/// <summary>A wrong annotation exposes nothing, and replaces no working pod.</summary>
public sealed class DenialTests
{
    private const string Exposes = "pico.dev/endpoints: web/8080";
    private const string Forwards = "pico.dev/forward: 5432=acme-db";

    private readonly PodInjector _injector =
        new(new() { ClientAudience = "clients" }, new(["excluded"]), ControllerVerb.AgentOptions, static () => "0123456789abcdef");

    [Theory]
    [InlineData("pico.dev/endpoints", "orders", "is not a valid endpoint: use ID/ADDRESS")]
    [InlineData("pico.dev/endpoints", "web/8080?acess=token", "\"acess\" is not a known setting: expected")]
    [InlineData("pico.dev/endpoints", "web/8080?access=tokn", "access is \"tokn\": expected 'open', 'nobody', or any combination of 'token', 'basic'")]
    [InlineData("pico.dev/endpoints", "web/8080?access=token,10.0.0.0/8", "is not a valid endpoint")]
    [InlineData("pico.dev/endpoints", "db/tcp://localhost:5432?session=cookie", "cookie or header applies only to HTTP services")]
    [InlineData("pico.dev/server", "tcp://x", "a URL like ws://host:port")]
    [InlineData("pico.dev/token-secret", "Not A Name", "expected the name of a Secret")]
    [InlineData("pico.dev/token-file", "/etc/passwd", "there is no such setting")]
    [InlineData("pico.dev/token", "abc", "there is no such setting")]
    [InlineData("pico.dev/endpoint", "orders/8080", "there is no such setting")]
    [InlineData("pico.dev/endpoints", "Orders:8080", "(use pico.dev/endpoints: \"orders/8080\")")]
    [InlineData("pico.dev/endpoints", "a=1, b:localhost:2", "(use pico.dev/endpoints: \"a/1,b/localhost:2\")")]
    [InlineData("pico.dev/endpoints", "8080", "(use pico.dev/endpoints: \"NAME/8080\")")]
    [InlineData("pico.dev/server", "wss://", "a URL like ws://host:port")]
    [InlineData("pico.dev/server", "", "is empty")]
    [InlineData("pico.dev/server", " , ", "is empty")]
    [InlineData("pico.dev/server-ca", "other", "expected configmap/NAME or secret/NAME")]
    [InlineData("pico.dev/server-ca", "", "expected configmap/NAME or secret/NAME")]
    [InlineData("pico.dev/token-secret", "", "expected the name of a Secret")]
    [InlineData("pico.dev/endpoints", "", "NAME/PORT")]
    [InlineData("pico.dev/forward", "", "no port specified")]
    public void Pod_WithAWrongAnnotation_IsDenied(string name, string value, string expected)
    {
        var error = Assert.Single(Deny($"pico.dev/inject: 'true', {name}: '{value}'"));

        Assert.StartsWith($"{name}: ", error, StringComparison.Ordinal);
        Assert.Contains(expected, error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData($"{Exposes}, pico.dev/access: token", "as in pico.dev/endpoints: \"NAME/PORT?access=VALUE\"")]
    [InlineData($"{Exposes}, pico.dev/acess: token", "as in pico.dev/endpoints: \"NAME/PORT?access=VALUE\"")]
    [InlineData($"{Exposes}, pico.dev/sever: 'wss://a.example.com'", "did you mean pico.dev/server?")]
    [InlineData($"{Exposes}, pico.dev/release: internal", "docs/sidecars.md lists the annotations")]
    [InlineData($"{Forwards}, pico.dev/memory-limits: 64Mi", "did you mean pico.dev/memory-limit?")]
    [InlineData("pico.dev/endpoint: web, pico.dev/port: '8080'", "use pico.dev/endpoints: \"web/8080\"")]
    [InlineData("pico.dev/injct: 'true'", "did you mean pico.dev/inject?")]
    [InlineData("pico.dev/forwards: 5432=acme-db", "did you mean pico.dev/forward?")]
    public void Pod_WithAnUnknownAnnotation_IsDenied_AndToldWhatWasMeant(string annotations, string advice) =>
        Assert.EndsWith($"{advice})", Assert.Single(Deny(annotations)), StringComparison.Ordinal);

    [Theory]
    [InlineData($"annotations: {{{Exposes}, pico.dev/inject: enabled}}", "enabled")]
    [InlineData($"annotations: {{{Forwards}, pico.dev/inject: disabled}}", "disabled")]
    [InlineData("labels: {pico.dev/inject: 'True'}", "True")]
    public void Pod_WithAnUnclearInject_IsDenied_ExceptInAnExcludedNamespace(string metadata, string value)
    {
        var pod = Manifests.Parse($"metadata: {{{metadata}}}\nspec: {{containers: [{{name: app}}]}}");

        var result = _injector.Inject(pod, "shop");

        Assert.Equal(InjectionOutcome.Denied, result.Outcome);
        Assert.Equal($"pico.dev/inject is \"{value}\": expected \"true\" or \"false\"", Assert.Single(result.Problems));
        Assert.Equal(InjectionOutcome.Skipped, _injector.Inject(pod, "excluded").Outcome);
    }

    [Fact]
    public void Pod_WithSeveralMistakes_IsToldAllAtOnce() => Assert.Equal(
        ["pico.dev/access", "pico.dev/endpoints", "pico.dev/forward"],
        Deny("pico.dev/access: token, pico.dev/endpoints: 'web:80', pico.dev/forward: db").Select(error => error.Split(':')[0]).Order());

    [Theory]
    [InlineData("shop", "pico.dev/endpoints: 'web/8080:80'")]
    [InlineData("shop", "pico.dev/endpoints: $(CLUSTER_NAME)-web/8080")]
    [InlineData("shop", $"{Exposes}, pico.dev/server-ca: secret/later")]
    [InlineData("shop", $"{Exposes}, policy.pico.dev/owner: a, example.com/pico.dev: b")]
    [InlineData("shop", $"{Exposes}, pico.dev/ready: 'true', pico.dev/config-hash: a, pico.dev/problems: b")]
    [InlineData("shop", "pico.dev/inject: 'false', pico.dev/endpoints: 'web:8080', pico.dev/access: token")]
    [InlineData("shop", "pico.dev/log.level: debug")]
    [InlineData("excluded", "pico.dev/endpoints: 'web:8080', pico.dev/access: token")]
    public void Pod_WithADoubtAtMost_OrThatIsNotForPico_IsAllowed(string @namespace, string annotations) =>
        Assert.NotEqual(InjectionOutcome.Denied, _injector.Inject(Pod(annotations), @namespace).Outcome);

    /// <summary>0.15.0 has admitted such pods, and a backup brings them back with their sidecars. A copy by kubectl debug has no labels.</summary>
    [Theory]
    [InlineData(Exposes, true)]
    [InlineData(Exposes, false)]
    [InlineData(Forwards, true)]
    [InlineData($"{Exposes}, {Forwards}", false)]
    public void Pod_ThatIsRestoredOrCopiedWithItsSidecars_IsLeftAsItIs(string annotations, bool keepsLabels)
    {
        var pod = InjectedPods.Create("web", annotations);
        pod["metadata"]!["annotations"]!["pico.dev/access"] = "token";
        pod["metadata"]!["annotations"]!["pico.dev/problems"] = "pico.dev/access: there is no such setting";
        if (!keepsLabels)
            pod["metadata"]!.AsObject().Remove("labels");

        Assert.Equal(InjectionResult.NotAsked, _injector.Inject(pod, "shop"));
    }

    private static JsonObject Pod(string annotations) =>
        Manifests.Parse($"metadata: {{annotations: {{ {annotations} }} }}\nspec: {{containers: [{{name: app}}]}}");

    private IReadOnlyList<string> Deny(string annotations)
    {
        var result = _injector.Inject(Pod(annotations), "shop");
        Assert.Equal((InjectionOutcome.Denied, null), (result.Outcome, result.Patch));
        return result.Problems;
    }
}
