using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Remote;

namespace Pico.ClusterTests.Scenarios;

/// <summary>An application behind a sidecar ends its connections itself when its pod is deleted.</summary>
public sealed class PodShutdownTests(PicoRelease pico)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    // Nothing ends before SIGTERM. The response ends well after it, so that the agent's time for last bytes does not cover it.
    private const string Application =
        """
        cd /peers && exec node -e '
        const server = require("http").createServer((request, response) => {
          if (request.url != "/long") return response.end();
          response.write("begun");
          process.on("SIGTERM", () => setTimeout(() => response.end("finished", () => process.exit()), 3000));
        }).listen(8080);
        new (require("ws").Server)({ server }).on("connection", socket => process.on("SIGTERM", () => socket.close(4001, "bye")));
        process.on("SIGTERM", () => setTimeout(process.exit, 5000));'
        """;

    // It exits as soon as its kernel has the last byte, when the client still needs several seconds.
    private const string Download =
        """
        exec node -e '
        require("http").createServer((request, response) => {
          if (request.url != "/long") return response.end();
          response.write("begun");
          process.on("SIGTERM", () => response.end(Buffer.alloc(12e6), () => process.exit()));
        }).listen(8080);
        process.on("SIGTERM", () => setTimeout(process.exit, 60000));'
        """;

    [Fact]
    public async Task DeletedPod_FinishesItsResponse_SendsItsCloseFrame_AndEndsWithItsApplication()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var proxy = $"pico-proxy.{PicoRelease.Namespace}:8000";
        var client = new ClientPod(scene);
        // An endpoint's only agent treats WebSockets differently while no request is running, so each gets its own pod.
        await Task.WhenAll(client.StartAsync(), CreatePodAsync(scene, "download"), CreatePodAsync(scene, "socket"), CreatePodAsync(scene, "slow", Download));
        foreach (var name in (string[])["download", "socket", "slow"])
        {
            var request = $"curl -f -m 10 -H 'x-pico-endpoint: {scene.Endpoint(name)}' {proxy}";
            await Eventually.TrueAsync($"{name} answers", Patience, async _ => (await client.TryAsync(request)).ExitCode == 0);
        }

        await using var clients = client.Start(
            $$"""
            cd /peers && node -e '
            const to = id => ({ headers: { "x-pico-endpoint": id } });
            require("http").get("http://{{proxy}}/long", to("{{scene.Endpoint("download")}}"), response => response
              .on("data", data => console.log(`${data}`)).on("close", () => console.log("complete", response.complete)));
            require("http").get("http://{{proxy}}/long", to("{{scene.Endpoint("slow")}}"), response => response
              .once("data", () => console.log("reading slowly"))
              .on("data", data => { response.pause(); setTimeout(() => response.resume(), data.length / 1000); })
              .on("close", () => console.log("slow download whole:", response.complete)));
            new (require("ws"))("ws://{{proxy}}", to("{{scene.Endpoint("socket")}}"))
              .on("open", () => console.log("open")).on("close", (code, reason) => console.log(`closed ${code} ${reason}`));'
            """);
        await clients.WaitForLogAsync("begun");
        await clients.WaitForLogAsync("open");
        await clients.WaitForLogAsync("reading slowly");

        await scene.Kubectl.RunAsync("delete", "pods", "download", "socket", "slow", "--wait=false", "--namespace", scene.Name);

        await clients.WaitForExitAsync(Patience);
        Assert.Contains("closed 4001 bye", clients.Log, StringComparison.Ordinal);
        Assert.Contains("complete true", clients.Log, StringComparison.Ordinal);
        Assert.Contains("slow download whole: true", clients.Log, StringComparison.Ordinal);
        await scene.Kubectl.UntilGoneAsync(scene.Name, "pods -l pico.dev/agent", Patience);
        Assert.Empty(await scene.Kubectl.ListAsync(scene.Name, "events --field-selector reason=FailedPreStopHook"));
    }

    [Fact]
    public async Task Application_ThatNeedsMostOfItsGracePeriod_Finishes_AlthoughARequestHoldsTheHook()
    {
        // It needs 26 of the default 30 s. The open response keeps the hook waiting for all of its 7 s.
        const string Saver =
            """
            exec node -e '
            require("http").createServer((request, response) =>
              request.url == "/long" ? setInterval(() => response.write("tick\n"), 100) : response.end()).listen(8080);
            process.on("SIGTERM", () => setTimeout(() => { console.log("saved"); process.exit(); }, 26000));
            console.log("started");'
            """;
        await using var scene = await pico.CreateNamespaceAsync();
        await CreatePodAsync(scene, "saver", Saver, graceSeconds: 30);
        await scene.UntilAllServeAsync(scene.Endpoint("saver"), Patience);
        await using var log = scene.Kubectl.Start("logs", "saver", "--follow", "--container=main", "--namespace", scene.Name);
        await log.WaitForLogAsync("started");
        using var request = new HttpRequestMessage(HttpMethod.Get, "/long") { Headers = { { "x-pico-endpoint", scene.Endpoint("saver") } } };
        var server = (await pico.ServersAsync())[0];
        using var response = await server.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, TestContext.Current.CancellationToken);
        response.EnsureSuccessStatusCode();

        await scene.Kubectl.RunAsync("delete", "pod/saver", "--wait=false", "--namespace", scene.Name);

        await log.WaitForExitAsync(Patience);
        Assert.Contains("saved", log.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task BusyStream_FromAServiceInAnotherPod_DoesNotHoldADeletedPod()
    {
        const string Ticker =
            """
            exec node -e '
            require("http").createServer((request, response) =>
              request.url == "/long" ? setInterval(() => response.write("tick\n"), 100) : response.end()).listen(8080);'
            """;
        await using var scene = await pico.CreateNamespaceAsync();
        var client = new ClientPod(scene);
        await scene.ApplyAsync(ClientPod.Manifest("ticker, labels: {app: ticker}", Ticker));
        await scene.Kubectl.RunAsync("expose", "pod/ticker", "--port=8080", "--namespace", scene.Name);
        await Task.WhenAll(client.StartAsync(), CreatePodAsync(scene, "relay", address: "ticker:8080"));
        var request = $"curl -fsN -H 'x-pico-endpoint: {scene.Endpoint("relay")}' pico-proxy.{PicoRelease.Namespace}:8000";
        await Eventually.TrueAsync("it answers", Patience, async _ => (await client.TryAsync($"{request} -m 10")).ExitCode == 0);
        await using var stream = client.Start($"{request}/long");
        await stream.WaitForLogAsync("tick");

        await scene.Kubectl.RunAsync("delete", "pod/relay", "--wait=false", "--namespace", scene.Name);

        await scene.Kubectl.UntilGoneAsync(scene.Name, "pods -l pico.dev/agent", Patience);
    }

    // The default grace period is far longer than the test waits.
    private static async Task CreatePodAsync(TestNamespace scene, string name, string script = Application, string address = "8080", int graceSeconds = 600)
    {
        var pod = ClientPod.Manifest($"{name}, annotations: {{pico.dev/endpoints: '{scene.Endpoint(name)}/{address}'}}", script)
            .Replace("terminationGracePeriodSeconds: 1", $"terminationGracePeriodSeconds: {graceSeconds}", StringComparison.Ordinal)
            .Replace("cpu: 200m", "cpu: 20m", StringComparison.Ordinal);
        await Eventually.TrueAsync("the injector answers", Patience, async _ =>
            (await scene.Kubectl.TryApplyAsync(scene.Name, pod, "--dry-run=server", "--output=json")).Text.Contains("pico-agent", StringComparison.Ordinal));
        await scene.ApplyAsync(pod);
        await scene.Kubectl.UntilAsync("it is ready", scene.Name, $"pod/{name}", Patience, PicoRelease.IsReady);
    }
}
