using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Workload;
using Pico.IntegrationTests.Fixtures;
using static Pico.ClusterTests.Restore.RestoreScene;

namespace Pico.ClusterTests.Restore;

/// <summary>One backup is restored three times, each time after everything was removed. The CRDs stay, since other tests use them.</summary>
[Collection(nameof(Longest))]
public sealed class RestoreTests(PicoRelease pico)
{
    private const string Service = "service/acme-web";

    private RestoreScene _scene = null!;
    private Backup _home = null!;
    private Backup _shop = null!;

    private Kubectl Kubectl => pico.Kubectl;

    private string Home => _scene.Home.Name;

    private string Shop => _scene.Shop.Name;

    private string[] EndpointIds => ["acme-web", "edge-web", _scene.Shop.Endpoint("pods"), _scene.Shop.Endpoint("service")];

    [Fact]
    public async Task Restore_WithoutOwners_WithStaleOnes_OrWithWorkloadsFirst_EndsAsTheClusterWas()
    {
        await using var home = await pico.CreateNamespaceAsync();
        await using var shop = await pico.CreateNamespaceAsync();
        await using var customer = await pico.CreateNamespaceAsync();
        await using var scene = _scene = new(home, shop, customer);
        await scene.BuildAsync();
        var stranger = await AnonymousClient.StartAsync(customer, Home, Private);
        await UntilServedAsync();
        await Kubectl.RunAsync("patch", Service, "--namespace", Home, "--patch", """{"spec": {"type": "NodePort"}}""");
        await AddBystandersAsync();
        var bystanders = await BystandersAsync();
        await scene.SaveByTheManualAsync();
        (_home, _shop) = (await Backup.TakeAsync(home), await Backup.TakeAsync(shop));

        foreach (var restore in (Func<Task>[])[WithoutOwnersAsync, WithStaleOwnersAsync, WithWorkloadsFirstAsync])
        {
            await scene.RemoveEverythingAsync();
            var start = TimeProvider.System.GetTimestamp();
            await restore();
            TestNamespace.Report($"{restore.Method.Name} has ended", start);
            await stranger.UntilAnsweredAsync(HttpStatusCode.BadGateway);
            await DeleteResourcesAsync();
            Assert.Equal(bystanders, await BystandersAsync());
        }

        Assert.DoesNotContain(HttpStatusCode.OK, await stranger.ReadAnswersAsync());
        var containers = (await Kubectl.FindAsync(customer.Name, "pod/acme"))!["status"]!["containerStatuses"]!.AsArray();
        Assert.All(containers, container => Assert.Equal(0, (int)container!["restartCount"]!));
    }

    // Pico's namespace as the manual says. The other one with its resources last, while the controller watches.
    private async Task WithoutOwnersAsync()
    {
        await _scene.RestoreByTheManualAsync();
        await _scene.UntilInjectsAsync();
        Assert.Equal([Shop], await new IdRegistry(Kubectl, Home).OwnersOfAsync(_scene.Shop.Endpoint("pods")));

        await _shop.RestoreAsync(Backup.BuiltIn);
        await UntilNoAgentRunsAsync(_shop.Find("PicoEndpoint", "service"));
        await _shop.RestoreAsync(["PicoEndpoint"]);

        await UntilServedAsync();
        await AssertPortsAreKeptAsync();
        Assert.NotNull(await Kubectl.FindAsync(Home, "secret/agents"));
    }

    // The garbage collector deletes whatever has an owner, so the Service is a new one. A pod would be refused once its ServiceAccount is gone.
    private async Task WithStaleOwnersAsync()
    {
        await _scene.InstallAsync();

        await _home.RestoreAsync([.. Backup.BuiltIn, .. Backup.Resources], keepsOwners: true);
        // The pull secret is collected too, and its operator makes it again. The controller may delete the restored copy before a pod needs it.
        await Kubectl.UntilGoneAsync(Home, "secret/agents", Patience);
        (await Kubectl.TryCreateAsync(Home, Backup.Fresh(_home.Find("Secret", "agents")).ToJsonString())).Succeeded();
        await _shop.RestoreAsync([.. Backup.BuiltIn.Except(["Pod"]), .. Backup.Resources], keepsOwners: true);

        await UntilServedAsync();
    }

    private async Task WithWorkloadsFirstAsync()
    {
        await _shop.RestoreAsync([.. Backup.BuiltIn, .. Backup.Resources]);
        await _home.RestoreAsync([.. Backup.BuiltIn, .. Backup.Resources]);
        await Kubectl.UntilRolledOutAsync(Shop, "web", Patience);

        await _scene.InstallAsync();

        var missed = await Kubectl.UntilAsync("it lacks its sidecar", Shop, "pep/pods", Patience, pep => Conditions.IsFalse(pep, "Ready", "NoAgents"));
        Assert.Contains("was created without one", (string?)Conditions.Find(missed, "Ready")!["message"], StringComparison.Ordinal);
        await Kubectl.RunAsync("rollout", "restart", "deployment/web", "--namespace", Shop);
        await UntilServedAsync();
        await AssertPortsAreKeptAsync();
        Assert.Equal($"{_home.Find("Secret", "pico-gossip")["data"]}", $"{(await Kubectl.FindAsync(Home, "secret/pico-gossip"))!["data"]}");
    }

    private async Task UntilServedAsync()
    {
        foreach (var (@namespace, name) in ((string, string)[])[(Home, "pcu/acme"), (Home, "pep/acme-web"), (Shop, "pep/pods"), (Shop, "pep/service")])
            await Kubectl.UntilAsync($"{name} is ready", @namespace, name, Patience, resource => Conditions.IsTrue(resource, "Ready"));
        await Kubectl.UntilAsync("the cluster is ready", Home, "pwc/edge", Patience, resource => Conditions.IsTrue(resource, "Ready"));
        foreach (var name in (string[])[$"pdb/{Agents}", "secret/agents"])
            await Kubectl.UntilAsync($"{name} is there", Shop, name, Patience, (JsonNode _) => true);
        await UntilProxyAnswersAsync(HttpStatusCode.OK);
        await UntilClientIsServedAsync();
        await using var service = await PodPort.ForwardAsync(Kubectl, Home, Service, 80);
        await UntilAnswerAsync(service, "acme-web", HttpStatusCode.OK);
    }

    private async Task UntilClientIsServedAsync()
    {
        await using var proxy = await PodPort.ForwardAsync(Kubectl, Home, "service/pico-proxy", 8000);
        var login = $"{Private}:{await _scene.CreateClientTokenAsync()}";
        string[] request = ["--fail", "--noproxy", "", "--proxytunnel", "--proxy", $"{proxy.Address}", "--proxy-user", login, "http://db/"];
        await Eventually.TrueAsync($"{Private} serves its client", Patience, async _ => (await Command.RunAsync(Tool.Curl, request)).ExitCode == 0);
    }

    private async Task AssertPortsAreKeptAsync()
    {
        var (saved, restored) = (_home.Find("Service", "acme-web")["spec"]!["ports"], (await Kubectl.FindAsync(Home, Service))!["spec"]!["ports"]);
        Assert.True(JsonNode.DeepEquals(saved, restored), $"The ports were {saved}, and are {restored}");
    }

    private async Task DeleteResourcesAsync()
    {
        var restored = (await Kubectl.FindAsync(Shop, "pep/service"))!;
        await Kubectl.Api.CallAsync(HttpMethod.Delete, ApiPaths.One(Home, "pcu/acme"));
        await Kubectl.Api.CallAsync(HttpMethod.Delete, ApiPaths.One(Home, "pwc/edge"));
        await Kubectl.Api.CallAsync(HttpMethod.Delete, ApiPaths.Lists(Shop, "pep").Single());

        await UntilNoAgentRunsAsync(restored);
        await UntilNoAgentRunsAsync(_shop.Find("PicoEndpoint", "service"));
        foreach (var name in (string[])[$"serviceaccount/{Agents}", $"pdb/{Agents}"])
            await Kubectl.UntilGoneAsync(Shop, name, Patience);
        foreach (var name in (string[])["pep/acme-web", Service, "networkpolicy/pico-remote-acme-web"])
            await Kubectl.UntilGoneAsync(Home, name, Patience);
        await UntilProxyAnswersAsync(HttpStatusCode.BadGateway);
    }

    private async Task UntilNoAgentRunsAsync(JsonNode endpoint)
    {
        await Kubectl.UntilGoneAsync(Shop, $"deployment/{Agents}", Patience);
        foreach (var kind in (string[])["replicasets", "pods"])
            await Kubectl.UntilGoneAsync(Shop, $"{kind} -l pico.dev/endpoint-uid={endpoint["metadata"]!["uid"]}", Patience);
    }

    private async Task UntilProxyAnswersAsync(HttpStatusCode status)
    {
        await using var proxy = await PodPort.ForwardAsync(Kubectl, Home, "service/pico-proxy", 8000);
        await Task.WhenAll(EndpointIds.Select(id => UntilAnswerAsync(proxy, id, status)));
    }

    private static Task UntilAnswerAsync(PodPort port, string endpointId, HttpStatusCode status) =>
        Eventually.TrueAsync($"{port.Target} answers {status} for {endpointId}", Patience, async cancellationToken =>
        {
            try
            {
                return (await port.GetAsync(endpointId, cancellationToken: cancellationToken)).Status == status;
            }
            catch (Exception e) when (PodPort.IsLostOnTheWay(e) && !cancellationToken.IsCancellationRequested)
            {
                return false;
            }
        });

    // A user's copies, which have all the labels of the originals, and objects as a release named other would have made them.
    private async Task AddBystandersAsync()
    {
        var (service, deployment) = ((await Kubectl.FindAsync(Home, Service))!, (await Kubectl.FindAsync(Shop, $"deployment/{Agents}"))!);
        JsonObject[] services = [Copy(service, "a-copy"), Copy(service, "other-web")];
        JsonObject[] deployments = [Copy(deployment, $"{Agents}-copy"), Copy(deployment, "pico-agent-other")];
        services[1]["metadata"]!["labels"]!["pico.dev/release"] = "other";
        services[1]["metadata"]!["labels"]!["pico.dev/made-for"] = "other-web";
        services[1]["spec"]!["ports"]![0]!["targetPort"] = 1;
        deployments[1]["metadata"]!["labels"]!["pico.dev/release"] = "other";
        deployments[1]["metadata"]!["annotations"]!["pico.dev/made-for"] = "other";
        foreach (var item in services)
            item["spec"]!["ports"]![0]!.AsObject().Remove("nodePort");
        foreach (var item in deployments)
        {
            var labels = new JsonObject { ["app"] = $"{item["metadata"]!["name"]}" };
            (item["spec"]!["selector"]!["matchLabels"], item["spec"]!["template"]!["metadata"]!["labels"]) = (labels, labels.DeepClone());
            item["spec"]!["template"]!["spec"]!["serviceAccountName"] = $"{item["metadata"]!["name"]}";
            item["spec"]!["replicas"] = 0;
        }

        (await Kubectl.TryCreateAsync(Home, string.Join('\n', services.Select(item => item.ToJsonString())))).Succeeded();
        (await Kubectl.TryCreateAsync(Shop, string.Join('\n', deployments.Select(item => item.ToJsonString())))).Succeeded();

        static JsonObject Copy(JsonNode original, string name)
        {
            var copy = Backup.Fresh(original);
            copy["metadata"]!["name"] = name;
            return copy;
        }
    }

    private async Task<string[]> BystandersAsync()
    {
        (string Namespace, string Name)[] all =
            [(Home, "service/a-copy"), (Home, "service/other-web"), (Shop, $"deployment/{Agents}-copy"), (Shop, "deployment/pico-agent-other")];
        var found = await Task.WhenAll(all.Select(item => Kubectl.FindAsync(item.Namespace, item.Name)));
        return Array.ConvertAll(found, item => item is null
            ? "gone"
            : $"{item["metadata"]!["labels"]} {item["metadata"]!["ownerReferences"]} {Backup.Fresh(item)["spec"]}");
    }
}
