using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Which pods get an agent, and what of the others.</summary>
public sealed class InjectionTests(PicoRelease pico)
{
    private static readonly TimeSpan Starts = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait(IPFamily.Trait, IPFamily.IPv6)]
    public async Task AnnotatedDeployment_OnceReady_AnswersThroughEveryServer()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("orders");
        await scene.DeployAsync(Manifests.Service("orders", $"pico.dev/inject: \"true\", pico.dev/endpoints: {id}/8080"), "orders");

        await scene.UntilAllServeAsync(id, Starts);

        foreach (var server in await pico.ServersAsync())
        {
            var (status, body) = await server.GetAsync(id, "/hello");
            Assert.Equal(HttpStatusCode.OK, status);
            Assert.Matches("^orders-[a-z0-9-]+:8080 /hello\n$", body);
        }
    }

    [Fact]
    public async Task Pod_WithoutAnnotation_IsNotTouched()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.DeployAsync(Manifests.Service("plain", ""), "plain");

        var pod = Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"));

        Assert.Single(pod["spec"]!["containers"]!.AsArray());
        Assert.DoesNotContain("pico.dev", pod["metadata"]!["labels"]!.ToJsonString(), StringComparison.Ordinal);
        Assert.DoesNotContain("pico-agent", pod["spec"]!.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rollout_WithAMistakeThatWouldExposeOrLoseTheEndpoint_IsDenied_AndTheWorkingPodStays()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("web");
        await scene.DeployAsync(Manifests.Service("web", $"pico.dev/endpoints: {id}/8080"), "web");
        (string Annotations, string Advice)[] mistakes =
        [
            ($"pico.dev/endpoints: {id}/8080, pico.dev/access: token", "NAME/PORT?access=VALUE"),
            ($"pico.dev/endpoints: {id}/8080, pico.dev/server: 'wss://'", "InvalidAnnotation: pico.dev/server"),
            ($"pico.dev/endpoints: '{id}:8080'", $"(use pico.dev/endpoints: \"{id}/8080\")"),
            ($"pico.dev/endpionts: {id}/8080", "did you mean pico.dev/endpoints?"),
        ];

        foreach (var (annotations, advice) in mistakes)
        {
            await scene.ApplyAsync(Manifests.Service("web", annotations));
            await scene.Kubectl.UntilAsync($"its pods are denied with '{advice}'", scene.Name, "events --field-selector reason=FailedCreate", Starts, events =>
                events.Any(e => $"{e["message"]}".Contains(advice, StringComparison.Ordinal)));
        }

        Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"));
        await scene.UntilAllServeAsync(id, Starts);
    }

    [Fact]
    public async Task Pod_WithAWrongLimit_StartsWithTheDefaultAndAnEventSaysWhichOne()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.DeployAsync(Manifests.Service("web", "pico.dev/inject: \"true\", pico.dev/memory-limit: plenty"), "web");

        var pod = Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"));
        Assert.Contains("pico-agent", Containers(pod));
        await scene.Kubectl.UntilAsync(
            "an Event names the annotation", scene.Name, $"events --field-selector involvedObject.name={pod["metadata"]!["name"]}", Starts,
            events => events.Any(e => e["reason"]!.GetValue<string>() == "InvalidAnnotation" && e["message"]!.GetValue<string>().Contains("pico.dev/memory-limit", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task PodOfAJob_ThatAsksForAnAgent_GetsANativeSidecar_AndCompletes()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.ApplyAsync(
            $$$"""
            apiVersion: batch/v1
            kind: Job
            metadata: {name: once}
            spec:
              template:
                metadata:
                  annotations: {pico.dev/inject: "true", pico.dev/endpoints: {{{scene.Endpoint("once")}}}/8080}
                spec:
                  restartPolicy: Never
                  containers: [{name: once, image: {{{Images.Server}}}, imagePullPolicy: IfNotPresent, args: [version]}]
            """);

        await scene.Kubectl.UntilAsync("it completes", scene.Name, "job/once", Starts, job => Conditions.IsTrue(job, "Complete"));
        var pod = Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"));
        var agent = Assert.Single(pod["spec"]!["initContainers"]!.AsArray())!;
        Assert.Equal(("pico-agent", "Always"), ((string?)agent["name"], (string?)agent["restartPolicy"]));
    }

    [Fact]
    public async Task Pod_ThatAsksForNoAgent_IsNotSentToTheWebhook()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var before = await ExclusionsAsync();

        (await scene.Kubectl.TryAdmitAsync(scene.Name, "labels: {app: plain}")).Succeeded();

        Assert.True(await ExclusionsAsync() > before, "The API server has not counted a pod that its match conditions left out.");
        string[] wishes = ["labels: {pico.dev/inject: 'true'}", "annotations: {pico.dev/inject: 'true'}", "annotations: {pico.dev/endpoints: a/1}"];
        foreach (var wish in wishes)
            Assert.Contains("pico-agent", (await scene.Kubectl.TryAdmitAsync(scene.Name, wish)).Succeeded().Text, StringComparison.Ordinal);

        async Task<double> ExclusionsAsync() => (await scene.Kubectl.RunAsync("get", "--raw", "/metrics")).Split('\n')
            .Where(line => line.StartsWith("apiserver_admission_match_condition_exclusions_total{", StringComparison.Ordinal))
            .Where(line => line.Contains("injector.pico.dev", StringComparison.Ordinal))
            .Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
    }

    [Fact]
    public async Task Pod_WhoseMeshTakesAllIncomingConnections_Starts_Serves_AndStops()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.ApplyAsync(Manifests.MeshedPod("meshed", scene.Endpoint("meshed")));

        await scene.Kubectl.UntilAsync("it is ready", scene.Name, "pod/meshed", Starts, pod => Conditions.IsTrue(pod, "Ready"));
        await scene.UntilAllServeAsync(scene.Endpoint("meshed"), Starts);
        await scene.Kubectl.RunAsync("delete", "pod/meshed", "--namespace", scene.Name);

        Assert.Empty(await scene.Kubectl.ListAsync(scene.Name, "events --field-selector reason=FailedPreStopHook"));
    }

    [Fact]
    public async Task Agent_BesideAnApplicationWithATokenForTheApi_HasNone()
    {
        const string Folder = "/var/run/secrets/kubernetes.io/serviceaccount";
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.DeployAsync(Manifests.WithApiToken(Manifests.Service("web", "pico.dev/inject: \"true\"")), "web");

        var pod = Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"));

        Assert.NotEqual("pico-pod", VolumeAt("service"));
        Assert.Equal("pico-pod", VolumeAt("pico-agent"));

        string VolumeAt(string container) => ContainersOf(pod)
            .Single(c => c["name"]!.GetValue<string>() == container)["volumeMounts"]!.AsArray()
            .Single(m => m!["mountPath"]!.GetValue<string>() == Folder)!["name"]!.GetValue<string>();
    }

    private static IEnumerable<string> Containers(JsonNode pod) => ContainersOf(pod).Select(c => c["name"]!.GetValue<string>());

    private static IEnumerable<JsonNode> ContainersOf(JsonNode pod) =>
        ((string[])["containers", "initContainers"]).SelectMany(kind => pod["spec"]![kind]?.AsArray() ?? []).Select(c => c!);
}
