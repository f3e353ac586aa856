using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Load;

namespace Pico.ClusterTests.Scenarios;

/// <summary>A pod behind Pico gets requests when a Service would send them.</summary>
public sealed class PodReadinessTests(PicoRelease pico)
{
    private const int RequestsPerSecond = 20;
    private const string HttpProbe = "httpGet: {path: /ready, port: 8080}";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Applications_ThatWarmUp_AreRolledUnderLoad_WithoutAFailedRequest()
    {
        const string CommandProbe = "exec: {command: [/usr/share/dotnet/dotnet, /app/pico-test-service.dll, is-warm]}";
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.ApplyAsync(string.Join(
            "\n---\n",
            WarmingUp("http", $"pico.dev/endpoints: {scene.Endpoint("http")}/8080"),
            WarmingUp("exec", "pico.dev/inject: \"true\"").Replace(HttpProbe, CommandProbe, StringComparison.Ordinal),
            Manifests.Endpoint("exec", scene.Endpoint("exec"), "exec")));
        await using var client = await LoadClient.StartAsync(scene, PicoRelease.Namespace);
        await scene.Kubectl.RunAsync("rollout", "status", "deployment", "--namespace", scene.Name, "--timeout=2m");
        var old = (await scene.Kubectl.ListAsync(scene.Name, "pods -l app")).Select(pod => $"pod/{pod["metadata"]!["name"]}").ToArray();
        await using var byHttp = await client.BeginAsync(scene.Endpoint("http"), RequestsPerSecond);
        await using var byCommand = await client.BeginAsync(scene.Endpoint("exec"), RequestsPerSecond);

        await scene.Kubectl.RunAsync("rollout", "restart", "deployment", "--namespace", scene.Name);
        foreach (var pod in old)
            await scene.Kubectl.UntilGoneAsync(scene.Name, pod, Patience);

        await byHttp.EndWithoutFailureAsync();
        await byCommand.EndWithoutFailureAsync();

        static string WarmingUp(string name, string annotations) =>
            Manifests.Service(name, annotations).Replace("env: [", "env: [{name: WARM_UP, value: \"6\"}, ", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Pod_WhoseProbeFailsForAWhile_GetsNoRequestsMeanwhile()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("web");
        await scene.ApplyAsync(Manifests.Endpoint("web", id, "web"));
        await scene.DeployAsync(Manifests.Service("web", "pico.dev/inject: \"true\""), "web");
        await using var direct = await PodPort.ForwardAsync(scene.Kubectl, scene.Name, "deployment/web", 8080);

        await direct.GetAsync(id, "/fail");
        await scene.Kubectl.UntilAsync("it says why", scene.Name, "pep/web", Patience, pep => Conditions.IsFalse(pep, "Ready", "PodNotReady"));
        await scene.UntilNoneServesAsync(id, Patience);
        await direct.GetAsync(id, "/recover");

        await scene.UntilAllServeAsync(id, Patience);
    }

    /// <summary>A load balancer's gate passes only once all containers are ready, so no agent may wait for it to become ready itself.</summary>
    [Fact]
    public async Task Pods_WithAReadinessGate_GetReadyContainers_ButRequestsOnlyOnceItHasPassed()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        (string Name, string Annotation)[] pods =
            [("gated", ""), ("strict", ", pico.dev/strict-readiness: 'true'"), ("released", $", pico.dev/image: '{Images.ReleasedAgent}'")];
        await scene.ApplyAsync(string.Join("\n---\n", pods.Select(pod => $$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{pod.Name}}, annotations: {pico.dev/endpoints: {{scene.Endpoint(pod.Name)}}/8080{{pod.Annotation}} } }
            spec:
              readinessGates: [{conditionType: example.com/warm}]
              {{Manifests.Container.ReplaceLineEndings("\n  ")}}
            """)));
        await scene.Kubectl.UntilAsync("all containers are ready", scene.Name, "pods", Patience, all => all.All(p => Conditions.IsTrue(p, "ContainersReady")));
        await scene.UntilAllServeAsync(scene.Endpoint("strict"), Patience);
        foreach (var server in await pico.ServersAsync())
            Assert.Equal(HttpStatusCode.BadGateway, (await server.GetAsync(scene.Endpoint("gated"))).Status);

        foreach (var (name, _) in pods)
        {
            const string Passed = """{"status": {"conditions": [{"type": "example.com/warm", "status": "True"}]}}""";
            await scene.Kubectl.RunAsync("patch", "pod", name, "--subresource=status", "--patch", Passed, "--namespace", scene.Name);
            var start = TimeProvider.System.GetTimestamp();
            await scene.UntilAllServeAsync(scene.Endpoint(name), Patience);
            TestNamespace.Report($"{name} is served", start);
        }
    }

    [Fact]
    public async Task Pod_WhoseUpdatesAPolicyRefuses_GetsAnEventWithTheReason_AndItsReadinessOnceThePolicyIsGone()
    {
        const string Reason = "Every pod needs a cost centre.";
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("web");
        await scene.DeployAsync(Manifests.Service("web", $"pico.dev/endpoints: {id}/8080"), "web");
        await scene.UntilAllServeAsync(id, Patience);
        await using var direct = await PodPort.ForwardAsync(scene.Kubectl, scene.Name, "deployment/web", 8080);
        await scene.ApplyAsync(PolicyThatRefusesPodUpdates(scene.Name, Reason));
        try
        {
            // The API server reads policies from a cache.
            await Eventually.TrueAsync("the policy holds", Patience, async _ =>
                (await scene.Kubectl.TryAsync("annotate", "pods", "--all", "a=b", "--dry-run=server", "--namespace", scene.Name)).ExitCode != 0);

            await direct.GetAsync(id, "/fail");
            await scene.Kubectl.UntilAsync("the pod is not ready", scene.Name, "pods", Patience, pods => !pods.Any(PicoRelease.IsReady));

            await scene.Kubectl.UntilAsync("an Event gives the reason", scene.Name, "events", TimeSpan.FromSeconds(10), events =>
                events.Any(each => (string?)each["reason"] == "AnnotationRefused" && $"{each["message"]}".Contains(Reason, StringComparison.Ordinal)));
        }
        finally
        {
            await scene.Kubectl.RunAsync("delete", "validatingadmissionpolicybinding,validatingadmissionpolicy", scene.Name);
        }

        await scene.UntilNoneServesAsync(id, TimeSpan.FromMinutes(3));
    }

    [Fact]
    public async Task Container_ThatFailsItsLivenessProbe_IsRestartedWithoutTheAgent()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("web");
        var shipper = $$$"""
            - {name: shipper, image: {{{Images.Service}}}, env: [{name: PORTS, value: "9000"}], startupProbe: {tcpSocket: {port: 9000}, periodSeconds: 1, failureThreshold: 60},
               livenessProbe: {httpGet: {path: /, port: 9000}, periodSeconds: 1, timeoutSeconds: 10, failureThreshold: 1}}
            """;
        await scene.DeployAsync(Manifests.Service("web", $"pico.dev/endpoints: {id}/8080") + $"\n{shipper}".ReplaceLineEndings("\n        "), "web");
        await using var direct = await PodPort.ForwardAsync(scene.Kubectl, scene.Name, "deployment/web", 9000);

        await direct.GetAsync(id, "/fail");
        await scene.Kubectl.UntilAsync("it runs again", scene.Name, "pods", Patience, pods =>
            pods.Any(p => Restarts(p, "shipper") > 0 && PicoRelease.IsReady(p)));
        await scene.UntilAllServeAsync(id, Patience);

        Assert.Equal(0, Restarts(Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods")), "pico-agent"));
        Assert.DoesNotContain(
            "Draining", await scene.Kubectl.RunAsync("logs", "deployment/web", "-c", "pico-agent", "-n", scene.Name), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Copy_ThatKubectlDebugMakes_GetsNoRequests()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("web");
        await scene.DeployAsync(Manifests.Service("web", $"pico.dev/endpoints: {id}/8080"), "web");
        await scene.UntilAllServeAsync(id, Patience);
        var pod = $"{Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"))["metadata"]!["name"]}";

        await scene.Kubectl.RunAsync(
            "debug", pod, "--copy-to=copy", $"--image={Images.Service}", "--container=debug", "--env=PORTS=9000", "--profile=general",
            "--namespace", scene.Name);
        await scene.Kubectl.UntilAsync("the copy runs", scene.Name, "pod/copy", Patience, copy => (string?)copy["status"]!["phase"] == "Running");
        await using var agent = await PodPort.ForwardAsync(scene.Kubectl, scene.Name, "pod/copy", 8004);
        await Eventually.TrueAsync("its agent has tunnels", Patience, async token =>
            (await agent.Http.GetStringAsync("/metrics", token)).Contains("\npico_agent_tunnels 2\n", StringComparison.Ordinal));

        Assert.Contains("lacks the label", await scene.Kubectl.RunAsync("logs", "copy", "-c", "pico-agent", "-n", scene.Name), StringComparison.Ordinal);
        foreach (var server in await pico.ServersAsync())
        {
            for (var i = 0; i < 10; i++)
                Assert.Equal((HttpStatusCode.OK, $"{pod}:8080 /\n"), await server.GetAsync(id));
        }
    }

    private static string PolicyThatRefusesPodUpdates(string @namespace, string reason) => $$"""
        apiVersion: admissionregistration.k8s.io/v1
        kind: ValidatingAdmissionPolicy
        metadata: {name: {{@namespace}} }
        spec:
          matchConstraints:
            namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{@namespace}} } }
            resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [pods]}]
          validations: [{expression: "'cost-centre' in object.metadata.labels", message: {{reason}} }]
        ---
        apiVersion: admissionregistration.k8s.io/v1
        kind: ValidatingAdmissionPolicyBinding
        metadata: {name: {{@namespace}} }
        spec: {policyName: {{@namespace}}, validationActions: [Deny]}
        """;

    private static int Restarts(JsonNode pod, string container) => ((string[])["containerStatuses", "initContainerStatuses"])
        .SelectMany(kind => pod["status"]![kind]!.AsArray()).Single(status => (string?)status!["name"] == container)!["restartCount"]!.GetValue<int>();
}
