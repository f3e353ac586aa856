using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Annotated applications start and stop as they would without an agent.</summary>
public sealed partial class AdmissionTests(PicoRelease pico)
{
    private const string Burstable = "{requests: {cpu: 100m, memory: 128Mi}, limits: {cpu: 500m, memory: 256Mi}}";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData(Burstable, "Burstable")]
    [InlineData("{limits: {cpu: 300m, memory: 256Mi}}", "Guaranteed")]
    public async Task Application_UnderAQuotaAndALimitRange_Serves_AndKeepsItsClass(string resources, string qos)
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await LimitCpuAsync(scene, "1");
        await scene.ApplyAsync("kind: LimitRange\napiVersion: v1\nmetadata: {name: least}\nspec: {limits: [{type: Container, min: {cpu: 50m, memory: 64Mi}}]}");

        await scene.DeployAsync(Application(scene, resources), "web");

        await scene.UntilAllServeAsync(scene.Endpoint("web"), Patience);
        Assert.Equal(qos, (string?)Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"))["status"]!["qosClass"]);
    }

    [Fact]
    public async Task Rollout_WithRoomForItsPodButNotForTheAgent_Waits_AndTheEndpointAnswers()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        // The first pod and its agent take 750m. The next needs 500m, and its agent at least 50m.
        await LimitCpuAsync(scene, "1270m");
        await scene.DeployAsync(Application(scene, Burstable), "web");
        var pod = $"{Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"))["metadata"]!["name"]}";

        await scene.Kubectl.RunAsync("rollout", "restart", "deployment/web", "--namespace", scene.Name);

        await UntilEventAsync(scene, "which have a Pico sidecar");
        Assert.Equal(pod, $"{Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"))["metadata"]!["name"]}");
        await scene.UntilAllServeAsync(scene.Endpoint("web"), Patience);
    }

    [Theory]
    [InlineData("default: {cpu: 500m, memory: 512Mi}, defaultRequest: {cpu: 100m, memory: 128Mi}")]
    [InlineData(
        "default: {cpu: 400m, memory: 512Mi}, defaultRequest: {cpu: 100m, memory: 128Mi}, min: {cpu: 50m, memory: 64Mi}, maxLimitRequestRatio: {cpu: '4'}")]
    public async Task PodLevelResources_UnderALimitRange_AreAdmittedWithAnAgent(string range)
    {
        const string Bare = "containers: [{name: app, image: app}]";
        const string Own = "containers: [{name: app, image: app, resources: {requests: {cpu: 100m, memory: 128Mi}}}]";
        string[] pods =
        [
            "resources: {limits: {cpu: 1, memory: 1Gi}, requests: {cpu: 100m, memory: 128Mi}}, " + Bare,
            "resources: {limits: {cpu: 1, memory: 1Gi}}, " + Own,
            "resources: {limits: {cpu: 1, memory: 1Gi}}, " + Bare,
            "resources: {limits: {memory: 1Gi}}, " + Bare,
            "resources: {requests: {cpu: 100m, memory: 128Mi}}, " + Own,
        ];
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.ApplyAsync($"kind: LimitRange\napiVersion: v1\nmetadata: {{name: defaults}}\nspec: {{limits: [{{type: Container, {range} }}]}}");

        foreach (var pod in pods)
        {
            var admitted = await scene.Kubectl.TryAdmitAsync(scene.Name, "annotations: {pico.dev/endpoints: app/8080}", pod);
            Assert.True(admitted.Text.Contains("pico-agent", StringComparison.Ordinal), $"{pod}: {admitted.Error}");
        }
    }

    /// <summary>An autoscaler divides usage by all containers' requests, and at its default target of 80% acts from 88% on.</summary>
    [Fact]
    public async Task GuaranteedPod_ThatUsesAllOfItsCpu_IsAboveAnAutoscalersThreshold_AndKeepsItsClass()
    {
        var pod = await AdmitAsync("", "containers: [{name: app, image: app, resources: {limits: {cpu: 1, memory: 64Mi}}}]");

        Assert.Equal("Guaranteed", (string?)pod["status"]!["qosClass"]);
        Assert.Equal("100m", (string?)pod["spec"]!["initContainers"]![0]!["resources"]!["requests"]!["cpu"]);
    }

    [Theory]
    [InlineData("", "requests: {cpu: 2}, limits: {cpu: 2}", "128Mi")]
    [InlineData("", "requests: {cpu: 1, memory: 1Gi}", "128Mi")]
    [InlineData("", "limits: {cpu: 1, memory: 1Gi}", "128Mi")]
    [InlineData(", pico.dev/memory-limit: 64Mi", "requests: {cpu: 2, memory: 2Gi}, limits: {cpu: 2, memory: 2Gi}", "64Mi")]
    public async Task PodLevelResources_LeaveTheSidecarItsMemoryLimit(string annotations, string budget, string limit)
    {
        const string Limited = "containers: [{name: app, image: app, resources: {limits: {cpu: 1, memory: 1Gi}}}]";

        var pod = await AdmitAsync(annotations, $"resources: {{{budget}}}, {Limited}");

        Assert.Equal(limit, (string?)pod["spec"]!["initContainers"]![0]!["resources"]!["limits"]?["memory"]);
    }

    [Fact]
    public async Task Application_WhosePortIsGivenToTheAgent_Serves_AndAnEventSaysSo()
    {
        await using var scene = await pico.CreateNamespaceAsync();

        await scene.DeployAsync(Manifests.Service("web", $"pico.dev/endpoints: {scene.Endpoint("web")}/8081, pico.dev/port: \"8081\""), "web");

        await scene.UntilAllServeAsync(scene.Endpoint("web"), Patience);
        await UntilEventAsync(scene, "the agent listens on 8004");
    }

    [Theory]
    [InlineData("pico.dev/inject: \"true\"", "runs on Windows")]
    [InlineData("pico.io/inject: \"true\"", "the annotation pico.io/inject does not enable injection")]
    public async Task Pod_ForWindowsOrMisspelt_IsUntouched_AndAnEventSaysWhy(string annotations, string advice)
    {
        await using var scene = await pico.CreateNamespaceAsync();

        await scene.ApplyAsync(Manifests.Service("web", annotations) + "\n      nodeSelector: {kubernetes.io/os: windows}");

        await UntilEventAsync(scene, advice);
        Assert.DoesNotContain("pico-agent", Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"))["spec"]!.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Application_WithAnIdleForwardedConnection_GetsSigtermBeforeItsGracePeriodEnds()
    {
        // Longer than the wait for SIGTERM, so an agent that holds the application for as long as the connection lives fails the test.
        var grace = int.Parse(Environment.GetEnvironmentVariable("PICO_TEST_POD_GRACE") ?? "90", CultureInfo.InvariantCulture);
        await using var scene = await pico.CreateNamespaceAsync();
        var annotations = $"pico.dev/endpoints: \"{scene.Endpoint("db")}/tcp://localhost:8080,{scene.Endpoint("web")}/8080\"";
        await scene.DeployAsync(Manifests.Service("db", annotations) + $"\n      terminationGracePeriodSeconds: {grace}", "db");
        await scene.UntilAllServeAsync(scene.Endpoint("web"), Patience);
        var pod = $"{Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"))["metadata"]!["name"]}";
        await using var log = scene.Kubectl.Start("logs", pod, "--follow", "--container=service", "--namespace", scene.Name);
        await using var proxy = await PodPort.ForwardAsync(scene.Kubectl, PicoRelease.Namespace, "service/pico-proxy", 8000);
        await using var forward = PicoProgram.Start("forward", "127.0.0.2:0", scene.Endpoint("db"), "--server", proxy.Address.ToString());
        await forward.WaitUntilAsync("it listens", () => Listening().IsMatch(forward.Log));
        using var deadline = Deadline.After(Patience);
        using var idle = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await idle.ConnectAsync(IPEndPoint.Parse(Listening().Match(forward.Log).Value), deadline.Token);
        await idle.SendAsync("GET / HTTP/1.1\r\nHost: db\r\n\r\n"u8.ToArray(), deadline.Token);
        Assert.NotEqual(0, await idle.ReceiveAsync(new byte[1024], deadline.Token));

        var deleted = JsonNode.Parse(await scene.Kubectl.RunAsync("delete", "--raw", $"/api/v1/namespaces/{scene.Name}/pods/{pod}"))!;
        await Eventually.TrueAsync("the application gets SIGTERM", Patience, () => Sigterm().IsMatch(log.Log));

        var left = (DateTimeOffset)deleted["metadata"]!["deletionTimestamp"]! - DateTimeOffset.Parse(Sigterm().Match(log.Log).Groups[1].Value, CultureInfo.InvariantCulture);
        TestContext.Current.SendDiagnosticMessage($"After SIGTERM the application had {left.TotalSeconds:F1} s of {grace} s");
        Assert.InRange(left.TotalSeconds, 0, (double)deleted["metadata"]!["deletionGracePeriodSeconds"]!);
    }

    private static string Application(TestNamespace scene, string resources) =>
        Manifests.Service("web", $"pico.dev/endpoints: {scene.Endpoint("web")}/8080").Replace("{requests: {cpu: 100m}}", resources, StringComparison.Ordinal);

    private static async Task LimitCpuAsync(TestNamespace scene, string limit)
    {
        await scene.Kubectl.RunAsync("create", "quota", "cpu", $"--hard=limits.cpu={limit}", "--namespace", scene.Name);
        await scene.Kubectl.UntilAsync("the quota is enforced", scene.Name, "resourcequota/cpu", Patience, (JsonNode quota) => quota["status"]?["used"] is not null);
    }

    private static async Task UntilEventAsync(TestNamespace scene, string text) => await scene.Kubectl.UntilAsync(
        $"an Event says \"{text}\"", scene.Name, "events", Patience, events => events.Any(e => $"{e["message"]}".Contains(text, StringComparison.Ordinal)));

    private async Task<JsonNode> AdmitAsync(string annotations, string spec)
    {
        await pico.EnsureInstalledAsync();
        var admitted = await pico.Kubectl.TryAdmitAsync(Kubectl.DryRunNamespace, $"annotations: {{pico.dev/endpoints: app/8080{annotations}}}", spec);
        return JsonNode.Parse(admitted.Succeeded().Text)!;
    }

    [GeneratedRegex(@"127\.0\.0\.2:[1-9]\d*")]
    private static partial Regex Listening();

    [GeneratedRegex(@"SIGTERM (\S+)")]
    private static partial Regex Sigterm();
}
