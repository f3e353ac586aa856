using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Remote;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>What other pods, and clients outside the cluster, get from a release whose values restrict neither.</summary>
public sealed class DefaultAccessTests(PicoRelease pico)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    [Fact]
    [Trait(IPFamily.Trait, IPFamily.IPv6)]
    public async Task Upgrade_KeepsTheStatusClosedToOtherPods_ButNotToOperators_TheTest_OrEitherController()
    {
        using var folder = new TempFolder();
        await pico.EnsureInstalledAsync();
        await using var home = await TestNamespace.CreateAsync(pico);
        await using var neighbour = await TestNamespace.CreateAsync(pico);
        await using var release = new SmallRelease(home) { Chart = await Helm.ExportReleasedAsync(folder) };
        var outsider = new ClientPod(neighbour);
        await Task.WhenAll(outsider.StartAsync(), InstallAsync(home, release, [.. Images.ReleasedChartValues]));
        Assert.Equal("403", await AskAsync("status/customers"));

        // The new controller finds no node, so the old one stays.
        release.Chart = Helm.Chart;
        await InstallAsync(home, release, "controller.nodeSelector.absent=true");
        await home.Kubectl.UntilAsync("the old server is gone", home.Name, PicoRelease.ServerPods, Patience, pods => pods.Count == 1);
        await InviteAsync(home, "acme");

        var token = await home.Kubectl.CreateTokenAsync(neighbour.Name, "pico-admin");
        Assert.Equal("403 403 403 403", await AskAsync("status/customers status/agents status/endpoints status/events"));
        Assert.Equal("403", await AskAsync("status/customers", $"--oauth2-bearer {token}"));
        Assert.Equal("200 200 200", await AskAsync("health ready metrics"));
        await using var forwarded = await PodPort.ForwardAsync(home.Kubectl, home.Name, "service/pico-admin", 8003);
        Assert.Contains("acme", await forwarded.Http.GetStringAsync("/status/customers", TestContext.Current.CancellationToken), StringComparison.Ordinal);
        (await pico.HelmAsync("test", PicoRelease.Name, "--namespace", home.Name)).Succeeded();

        await InstallAsync(home, release);
        await home.Kubectl.UntilAsync("the old controller is gone", home.Name, PicoRelease.ControllerPods, Patience, pods =>
            pods is [var only] && $"{only["spec"]!["containers"]![0]!["image"]}" == Images.Server);
        await InviteAsync(home, "globex", "--from=*");
        await home.Kubectl.UntilAsync("globex has a Service", home.Name, "service/globex-db", Patience, (JsonNode _) => true);
        Assert.Null(await home.Kubectl.FindAsync(home.Name, "service/acme-db"));

        Task<string> AskAsync(string paths, string options = "") => outsider.RunAsync(
            $"for path in {paths}; do curl -s -m 10 --retry 5 --retry-connrefused -o /dev/null -w '%{{http_code}} ' {options} "
                + $"pico-admin.{home.Name}:8003/$path; done");
    }

    [Fact]
    public async Task Allowlist_OfTheClustersNetworks_AdmitsNoOutsider_ThroughALoadBalancerOrAnIngress()
    {
        await pico.EnsureInstalledAsync();
        await using var home = await TestNamespace.CreateAsync(pico);
        await using var release = new SmallRelease(home);
        var client = new ClientPod(home);
        string[] published = ["server.services.proxy.type=LoadBalancer", "server.config.proxy.allow-unauthenticated-from={10.0.0.0/8}"];
        await Task.WhenAll(client.StartAsync(), InstallAsync(home, release, published), home.DeployAsync(Manifests.Service("web", ""), "web"));
        await home.Kubectl.RunAsync("expose", "deployment/web", "--port=8080", "--namespace", home.Name);
        var server = (await home.Kubectl.ListAsync(home.Name, PicoRelease.ServerPods)).Single()["status"]!;
        var nodes = await home.Kubectl.RunAsync("get", "nodes", "--output", """jsonpath={..addresses[?(@.type=="InternalIP")].address}""");
        var networks = $"{string.Join('.', $"{server["podIP"]}".Split('.')[..2])}.0.0/16, {string.Join(", ", nodes.Trim().Split(' '))}";
        await home.ApplyAsync($"{Manifests.ServiceEndpoint("web", "web", "web", "8080")}\n  replicas: 1\n  access: {{networks: [{networks}]}}");
        var nodePort = (await home.Kubectl.FindAsync(home.Name, "service/pico-proxy"))!["spec"]!["ports"]![0]!["nodePort"];
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, PooledConnectionLifetime = TimeSpan.Zero }) { Timeout = Patience };
        http.DefaultRequestHeaders.Add("x-pico-endpoint", "web");

        await Eventually.TrueAsync("a pod is admitted", Patience, async _ => await AskFromPodAsync("") == "200");
        Assert.Equal("403", await AskFromPodAsync("-H 'X-Forwarded-For: 203.0.113.7'"));
        Assert.Equal(HttpStatusCode.Forbidden, await AskFromOutsideAsync(TestContext.Current.CancellationToken));

        // With Kubernetes' default, the node lends this machine its address.
        await InstallAsync(home, release, [.. published, "server.services.proxy.externalTrafficPolicy=Cluster"]);
        await Eventually.TrueAsync("the outsider is admitted", Patience, async token => await AskFromOutsideAsync(token) == HttpStatusCode.OK);

        Task<string> AskFromPodAsync(string options) =>
            client.RunAsync($"curl -s -m 10 -o /dev/null -w '%{{http_code}}' -H 'x-pico-endpoint: web' {options} pico-proxy:8000 || true");

        async Task<HttpStatusCode> AskFromOutsideAsync(CancellationToken cancellationToken)
        {
            using var response = await http.GetAsync($"http://{server["hostIP"]}:{nodePort}/", cancellationToken);
            return response.StatusCode;
        }
    }

    [Fact]
    public async Task PrivateCa_FromSetFile_IsTrustedByTheTestAndByAgents_WithoutAConfigMap()
    {
        using var folder = new TempFolder();
        using var authority = new TestAuthority("agents-ca");
        var files = authority.Issue("agents.example.com").WriteTo(folder);
        await pico.EnsureInstalledAsync();
        await using var home = await TestNamespace.CreateAsync(pico);
        await using var release = new SmallRelease(home);
        await home.Kubectl.RunAsync("create", "secret", "tls", "agents-tls", $"--cert={files.Certificate}", $"--key={files.Key}", "--namespace", home.Name);
        await home.Kubectl.RunAsync("label", "namespace", home.Name, $"pico.dev/release={release.ClusterName}");
        string[] values = ["server.tls.upstreamSecret=agents-tls", "server.tls.upstreamServerName=agents.example.com"];

        (await release.UpgradeAsync(values, $"--set-file=injector.agent.config.server-tls.ca={authority.WriteTo(folder)}", "--wait")).Succeeded();

        await home.ApplyAsync($"{Manifests.ServiceEndpoint("probes", "probes", "pico-admin", "8003")}\n  replicas: 1");
        (await pico.HelmAsync("test", PicoRelease.Name, "--namespace", home.Name)).Succeeded();
        await home.Kubectl.UntilAsync("the agent serves", home.Name, "pep/probes", Patience, endpoint => Conditions.IsTrue(endpoint, "Ready"));
    }

    // Helm's --wait would wait for the address of a load balancer, and for a controller that finds no node.
    private static async Task InstallAsync(TestNamespace home, SmallRelease release, params string[] values)
    {
        await home.Kubectl.RunAsync("label", "namespace", home.Name, $"pico.dev/release={release.ClusterName}", "--overwrite");
        (await release.UpgradeAsync(values)).Succeeded();
        await home.Kubectl.UntilRolledOutAsync(home.Name, "pico-server", Patience);
    }

    // Only a controller that reads the servers' status knows that the customer is not connected.
    private static async Task InviteAsync(TestNamespace home, string customer, params string[] options)
    {
        using var folder = new TempFolder();
        string[] arguments = [customer, "db/tcp://db.corp:5432", "--server=wss://a.example.com", $"--namespace={home.Name}", $"--out={folder.File("a.yaml")}"];
        var record = await PicoProgram.RunAsync("invite", [.. arguments, .. options]);
        await home.ApplyAsync(record.Succeeded().Text);
        await home.Kubectl.UntilAsync($"{customer} is reported", home.Name, $"pcu/{customer}", Patience, (JsonNode found) =>
            (string?)Conditions.Find(found, "Ready")?["reason"] == "NotConnected");
    }
}
