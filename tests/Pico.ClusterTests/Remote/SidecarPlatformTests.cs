using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>Sidecars work beside another product's webhook, and while their pod terminates.</summary>
[Collection(nameof(Alone))]
public sealed class SidecarPlatformTests(PicoRelease pico)
{
    private const int Grace = 3 * 60 * 60;
    private const string Query = "psql -h localhost -U postgres -Atc 'select 42'";

    // It works on after SIGTERM until it is asked for /end, but does not hold up the namespace for hours if the test fails.
    private const string Serve = "exec node -e 'require(`http`).createServer((request, response) => "
        + "request.url === `/end` ? process.exit() : response.end()).listen(9090); "
        + "process.on(`SIGTERM`, () => { console.log(`finishing`); setTimeout(process.exit, 120000) })'";

    [Fact]
    public async Task Sidecars_WithAnInjectedProxy_Connect_AlsoWhileThePodTerminates_AndNothingWarns()
    {
        await pico.EnsureInstalledAsync();
        await using var scene = new AccountScene(pico);
        await scene.StartAsync();
        var (kubectl, jobs) = (scene.Kubectl, scene.Jobs);
        await using var webhook = new ForeignWebhook(jobs);
        await Task.WhenAll(
            scene.ConnectAsync("acme"), webhook.StartAsync(script => scene.StartPodAsync("webhook", annotations: "", account: "webhook", script)));

        await jobs.ApplyAsync("{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 9090}]}}");
        await jobs.ApplyAsync(Manifests.ServiceEndpoint("web", jobs.Endpoint("service"), "web", "9090") + "\n  replicas: 1");
        await scene.StartPodAsync("before", Annotations("before"), script: Serve);
        await scene.StartPodAsync("after", Annotations("after"), script: Serve, graceSeconds: Grace);
        await kubectl.RunAsync("label", "pod/before", "app=web", "--namespace", jobs.Name);

        foreach (var name in (string[])["before", "after", "service"])
            await jobs.UntilAllServeAsync(jobs.Endpoint(name), Patience);
        foreach (var pod in (string[])["before", "after"])
            Assert.Equal("42", (await scene.TryAsync(pod, Query)).Succeeded().Text.Trim());
        var containers = (await kubectl.ListAsync(jobs.Name, "pods -l pico.dev/agent"))
            .SelectMany(pod => (pod["spec"]!["initContainers"] ?? pod["spec"]!["containers"])!.AsArray()).ToList();
        Assert.Equal(5, containers.Count(container => container!["env"]!.AsArray().Any(variable => (string?)variable!["name"] == "HTTP_PROXY")));
        Assert.Equal(2, (await kubectl.ListAsync(jobs.Name, "pods -l pico.dev/forwarder=sidecar")).Count);

        await kubectl.RunAsync("delete", "pod/after", "--namespace", jobs.Name, "--wait=false");
        await Eventually.TrueAsync("the application has got SIGTERM", Patience, async _ =>
            (await kubectl.RunAsync("logs", "after", "--namespace", jobs.Name)).Contains("finishing", StringComparison.Ordinal));
        Assert.Equal("42", (await scene.TryAsync("after", Query)).Succeeded().Text.Trim());
        // The kubelet has renewed the token while more than a fifth of it was left.
        Assert.InRange(TokenSeconds((await kubectl.FindAsync(jobs.Name, "pod/after"))!) / 5, Grace, 2 * Grace);
        await scene.TryAsync("after", "curl --noproxy '*' http://localhost:9090/end");

        var events = await kubectl.ListAsync(jobs.Name, "events --field-selector type=Warning");
        Assert.Empty(events.Where(e => (string?)e["involvedObject"]!["kind"] == "Deployment").Select(e => $"{e["message"]}"));

        string Annotations(string pod) => $"{AccountScene.Forward}, pico.dev/endpoints: {jobs.Endpoint(pod)}/9090";
    }

    private static long TokenSeconds(JsonNode pod)
    {
        var volume = pod["spec"]!["volumes"]!.AsArray().Single(v => (string?)v!["name"] == "pico-forward-token")!;
        return (long)volume["projected"]!["sources"]![0]!["serviceAccountToken"]!["expirationSeconds"]!;
    }
}
