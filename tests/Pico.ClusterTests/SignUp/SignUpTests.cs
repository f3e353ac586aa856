using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Remote;
using static Pico.ClusterTests.SignUp.SignUpScene;

namespace Pico.ClusterTests.SignUp;

/// <summary>An application signs customers up as docs/manage-customers.md#automate-sign-up says. Their records have no Services.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
[TestMethodOrderer(typeof(TestOrder))]
public sealed class SignUpTests(SignUpScene scene) : IClassFixture<SignUpScene>
{
    private const int Fleet = 5000;

    [Fact]
    public async Task Sample_WithOnlyTheRole_SignsACustomerUpInABrowser_WhomARunningWorkerReaches()
    {
        await scene.StartAsync();
        var worker = await scene.StartWorkerAsync();
        var address = await scene.StartSampleAsync();
        using var playwright = await Playwright.CreateAsync();
        await using var browser = await playwright.Chromium.LaunchAsync(
            new() { ExecutablePath = Tool.Chromium.Require(), ChromiumSandbox = false, Args = ["--disable-gpu", "--no-proxy-server"] });
        var page = await browser.NewPageAsync();
        page.SetDefaultTimeout((float)Patience.TotalMilliseconds);

        await page.GotoAsync($"{address}");
        await page.FillAsync("#service", $"http://{scene.Service}/");
        await page.ClickAsync("#create");
        var download = await page.RunAndWaitForDownloadAsync(() => page.ClickAsync("#download"));
        await download.SaveAsAsync(scene.Folder.File(download.SuggestedFilename));
        var customer = Path.GetFileNameWithoutExtension(download.SuggestedFilename);
        await scene.UntilAsync(customer, "NotConnected");
        Assert.StartsWith("Waiting", await page.InnerTextAsync("#status"), StringComparison.Ordinal);
        var agent = scene.StartAgent(download.SuggestedFilename);

        await page.WaitForSelectorAsync("#status[data-state=Ready]");
        await page.WaitForSelectorAsync("#summary:not(:has-text('Testing'))");
        Assert.Equal($"It responded with status 200. {Greeting}", $"{await page.InnerTextAsync("#summary")} {await page.InnerTextAsync("#answer")}");
        await agent.WaitForLogAsync($"\"endpoint\":\"{customer}-app\"");
        await scene.UntilWorkerReachesAsync(worker, customer);
        await scene.InviteAsync("byhand");
        scene.StartAgent("byhand.yaml");
        await scene.UntilWorkerReachesAsync(worker, "byhand");
        Assert.Empty(await scene.Kubectl.ListAsync(Home, "services -l pico.dev/endpoint-uid"));
        foreach (var beyond in new[] { $"delete pcu {customer}", $"label pcu {customer} a=b", "get secrets", "get pep" })
            Assert.Contains("Forbidden", (await scene.TryAsync($"kubectl --kubeconfig portal.kubeconfig -n {Home} {beyond}")).Error, StringComparison.Ordinal);

        await SuspendAsync(customer, "true");
        await page.ReloadAsync();
        await page.WaitForSelectorAsync("#status[data-state=Suspended]");
        await scene.Kubectl.UntilAsync("the agent is gone", Home, $"pcu/{customer}", Patience, pcu => (bool?)pcu["status"]!["connected"] == false);
        await SuspendAsync(customer, "false");
        var lifted = TimeProvider.System.GetTimestamp();
        await page.WaitForSelectorAsync("#status[data-state=Ready]");
        RemoteScene.Report($"green again {TimeProvider.System.GetElapsedTime(lifted).TotalSeconds:F1} s after the suspension was lifted");
    }

    [Fact]
    public async Task Workload_CannotTakeTheIdOfACustomerWithoutServices()
    {
        await scene.StartAsync();
        await scene.InviteAsync("held");
        Assert.Equal("""["held-app"]""", (await scene.UntilAsync("held", "NotConnected"))["status"]!["heldIds"]!.ToJsonString());
        await using var tenant = await TestNamespace.CreateAsync(scene.Release);

        await tenant.ApplyAsync("""
            apiVersion: pico.dev/v1alpha1
            kind: PicoEndpoint
            metadata: {name: squatter}
            spec: {endpointId: held-app, protocol: TCP, selector: {matchLabels: {app: db}}, port: 5432, access: {networks: [192.0.2.0/24]}}
            """);

        await scene.Kubectl.UntilAsync(
            "the workload is refused", tenant.Name, "pep/squatter", Patience, pep => (string?)Conditions.Find(pep, "Accepted")?["reason"] == "Conflict");
        scene.StartAgent("held.yaml");
        await scene.UntilAsync("held", "Ready");
        await scene.UntilReachedAsync("held");
    }

    [Fact]
    public async Task WrongPort_ShowsBeforeAnyClient_AndKubectlSelectsThatCustomer()
    {
        await scene.StartAsync();
        await scene.InviteAsync("wrong");
        await scene.InviteAsync("right");
        await scene.ShellAsync($"sed -i s/{scene.Service}/127.0.0.1:{Ports.Free()}/ wrong.yaml");

        scene.StartAgent("wrong.yaml");
        scene.StartAgent("right.yaml");

        await scene.UntilAsync("wrong", "ServiceUnreachable");
        await scene.UntilAsync("right", "Ready");
        if ((await scene.Kubectl.FindAsync(Home, "crd/picocustomers.pico.dev"))!["spec"]!["versions"]![0]!["selectableFields"] is null)
            Assert.Skip("Kubernetes before 1.31 cannot select by a resource's own fields.");
        var table = await scene.ShellAsync(scene.Documented("kubectl get"));
        Assert.Matches("(?m)^wrong ", table);
        Assert.DoesNotMatch("(?m)^right ", table);
    }

    [Fact]
    [RunsLast(1)]
    [Trait(UnderLoad.Trait, UnderLoad.Runs)]
    public async Task Roll_MakesNobodyDegraded()
    {
        await scene.StartAsync();
        await scene.InviteAsync("rolled");
        scene.StartAgent("rolled.yaml");
        await scene.UntilAsync("rolled", "Ready");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, PooledConnectionLifetime = TimeSpan.Zero }) { Timeout = Patience };
        http.DefaultRequestHeaders.Authorization = new("Bearer", await scene.Kubectl.CreateTokenAsync(Home, "pico-admin"));
        var states = new List<string>();

        await scene.Kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", Home);
        var rolled = scene.Release.UntilServersAsync((int)(await scene.Kubectl.FindAsync(Home, "deployment/pico-server"))!["spec"]!["replicas"]!);
        await Eventually.TrueAsync("the old servers are gone", 2 * Patience, async token =>
        {
            var customer = JsonNode.Parse(await http.GetStringAsync($"http://{scene.Admin}/status/customers?customer=rolled", token))!["items"]![0]!;
            states.Add($"{customer["state"]} {customer["reason"]}".Trim());
            return rolled.IsCompleted;
        });

        await rolled;
        RemoteScene.Report($"{states.Count} looks");
        Assert.Equal(["connected"], states.Distinct());
    }

    [Fact]
    [RunsLast(2)]
    [Trait(UnderLoad.Trait, UnderLoad.Runs)]
    public async Task NewCustomer_BesideFiveThousand_IsReachableWithinThreeSecondsOfItsAgentsStart()
    {
        await scene.StartAsync();
        var began = TimeProvider.System.GetTimestamp();
        await Parallel.ForAsync(0, Fleet, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (i, _) => await CreateAsync($"fleet{i}"));
        await scene.UntilAsync($"fleet{Fleet - 1}", "NotConnected");
        RemoteScene.Report($"{Fleet} records have a status after {TimeProvider.System.GetElapsedTime(began).TotalSeconds:F0} s");
        await scene.InviteAsync("newcomer");

        began = TimeProvider.System.GetTimestamp();
        scene.StartAgent("newcomer.yaml");
        await scene.UntilReachedAsync("newcomer");

        var reached = TimeProvider.System.GetElapsedTime(began);
        await scene.UntilAsync("newcomer", "Ready");
        RemoteScene.Report($"reached after {reached.TotalSeconds:F1} s, ready after {TimeProvider.System.GetElapsedTime(began).TotalSeconds:F1} s");
        Assert.InRange(reached, TimeSpan.Zero, TimeSpan.FromSeconds(3));
    }

    private Task<string> SuspendAsync(string customer, string value) =>
        scene.Kubectl.RunAsync("patch", $"pcu/{customer}", "--namespace", Home, "--type=merge", "--patch", $$"""{"spec": {"suspended": {{value}} } }""");

    private Task<JsonNode> CreateAsync(string name) => scene.Kubectl.Api.CallAsync(HttpMethod.Post, Records, new
    {
        apiVersion = "pico.dev/v1alpha1",
        kind = "PicoCustomer",
        metadata = new { name },
        spec = new
        {
            credentials = new[] { new { sha256 = RandomNumberGenerator.GetHexString(64, lowercase: true) } },
            endpoints = new[] { new { name = "app", protocol = "TCP" } },
        },
    });
}
