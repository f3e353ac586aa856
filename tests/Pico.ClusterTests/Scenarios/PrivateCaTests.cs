using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;
using static Pico.ClusterTests.Fixtures.TlsService;

namespace Pico.ClusterTests.Scenarios;

/// <summary>The agents of a <c>serviceRef</c> verify their Service with the CA of <c>spec.tls.caCertificateRefs</c>.</summary>
public sealed class PrivateCaTests(PicoRelease pico)
{
    private const string Agents = "pods -l pico.dev/agent=gateway";

    [Fact]
    public async Task Service_IsReachedByTheCaInAConfigMapOrSecret_AndNoAgentGetsThePrivateKey()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var service = new TlsService(scene);
        await service.StartAsync();

        await service.ExposeAsync("https-map", "HTTPS", ConfigMap);
        await service.ExposeAsync("https-secret", "HTTPS", Secret);
        await service.ExposeAsync("h2-map", "H2", ConfigMap);
        await service.ExposeAsync("h2-secret", "H2", Secret);

        await service.UntilServedAsync("https-map");
        await service.UntilServedAsync("https-secret");
        await service.UntilServedAsync("h2-map", "2.0");
        await service.UntilServedAsync("h2-secret", "2.0");

        // The agent's image has no shell, so another pod lists what the kubelet makes of the same volume.
        var agent = (await scene.Kubectl.FindAsync(scene.Name, "deployment/pico-agent-h2-secret"))!["spec"]!["template"]!["spec"]!;
        var volume = Assert.Single(agent["volumes"]!.AsArray(), found => $"{found}".Contains("search-tls", StringComparison.Ordinal))!;
        await scene.ApplyAsync($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: reader}
            spec:
              restartPolicy: Never
              volumes: [{{volume.ToJsonString()}}]
              containers: [{name: main, image: "{{Images.Clients}}", command: [sh, -c, "echo /ca/*"], volumeMounts: [{name: {{volume["name"]}}, mountPath: /ca}]}]
            """);
        await scene.Kubectl.UntilAsync("it has run", scene.Name, "pod/reader", Patience, pod => (string?)pod["status"]?["phase"] == "Succeeded");
        Assert.Equal("/ca/ca.crt", (await scene.Kubectl.RunAsync("logs", "reader", "--namespace", scene.Name)).Trim());
    }

    [Fact]
    public async Task Ca_ThatIsWrong_IsExplained_AndItsReplacementNeedsNoRestart()
    {
        using var other = new TestAuthority("other CA");
        await using var scene = await pico.CreateNamespaceAsync();
        var service = new TlsService(scene);
        await service.StartAsync();
        await service.StoreAuthorityAsync(other.Certificate.ExportCertificatePem());

        await service.ExposeAsync("search", "HTTPS", ConfigMap);

        await service.UntilReadySaysAsync("search", "False", "Put the CA that signed the service's certificate into ca.crt of the ConfigMap search-ca");
        await scene.UntilAllAnswerAsync(scene.Endpoint("search"), Patience, (status, _) => status == HttpStatusCode.BadGateway);
        var container = ContainerOf(Assert.Single(await scene.Kubectl.ListAsync(scene.Name, Agents)));

        await service.StoreAuthorityAsync(service.Authority);
        // The kubelet looks at a pod's volumes when the pod changes, which saves a minute.
        await scene.Kubectl.RunAsync("annotate", "pods", "--selector=pico.dev/agent", "example.com/round=2", "--namespace", scene.Name);

        await service.UntilServedAsync("search");
        await service.UntilReadySaysAsync("search", "True", "1 of 1");
        Assert.Equal(container, ContainerOf(Assert.Single(await scene.Kubectl.ListAsync(scene.Name, Agents))));

        static string ContainerOf(JsonNode pod) => (string)pod["status"]!["containerStatuses"]![0]!["containerID"]!;
    }

    [Fact]
    public async Task Example_LivesThroughAChangeOfItsCa_AsThePageSays_WithoutAFailedRequest()
    {
        const string Page = "docs/picoendpoint.md";
        using var folder = new TempFolder();
        await using var scene = await pico.CreateNamespaceAsync();
        var (service, id) = (new TlsService(scene), scene.Endpoint("search"));
        var store = Assert.Single(DocumentedCommand.Of(Page), command => command.Text.Contains("search-ca", StringComparison.Ordinal));
        var example = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "manifests/examples/endpoint-with-private-ca.yaml"));
        Assert.Contains(example.TrimEnd().Split('\n')[^1], await File.ReadAllTextAsync(Path.Combine(Repository.Root, Page)), StringComparison.Ordinal);
        await service.StartAsync();
        await scene.Kubectl.RunAsync("delete", "configmap/search-ca", "--namespace", scene.Name);
        await StoreAsync(service.Authority);
        await scene.ApplyAsync(example.Replace("endpointId: search", $"endpointId: {id}", StringComparison.Ordinal));
        await service.UntilReadySaysAsync("search", "True", "2 of 2");
        await service.UntilServedAsync("search");
        var servers = await pico.ServersAsync();

        await StoreAsync(service.Authority, service.NextAuthority);
        await AskForAsync(TimeSpan.FromMinutes(2), "old");
        Assert.Equal(HttpStatusCode.OK, (await servers[0].GetAsync(id, "/renew")).Status);
        await AskForAsync(TimeSpan.FromSeconds(20), "old", "new"); // an idle connection still has the old certificate
        await StoreAsync(service.NextAuthority);
        await AskForAsync(TimeSpan.FromMinutes(2), "new");

        async Task StoreAsync(params string[] authorities)
        {
            folder.Write("ca.crt", string.Join('\n', authorities));
            var script = $"cd '{folder.Path}'\n{store.Text.Replace("kubectl ", $"kubectl -n {scene.Name} ", StringComparison.Ordinal)}";
            (await new Command(Tool.Bash, "-o", "pipefail", "-c", script) { Environment = scene.Kubectl.Environment }.RunAsync()).Succeeded();
        }

        // The Service closes each of these connections, so an agent verifies its certificate for every request.
        async Task AskForAsync(TimeSpan time, params string[] certificates)
        {
            var (start, count) = (TimeProvider.System.GetTimestamp(), 0);
            for (; TimeProvider.System.GetElapsedTime(start) < time; count++)
            {
                var (status, body) = await servers[count % servers.Count].GetAsync(id, "/generation");
                Assert.True(status == HttpStatusCode.OK && certificates.Contains(body), $"{status}: {body}");
                await Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System);
            }

            TestNamespace.Report($"{count} requests succeeded", start);
        }
    }

    [Fact]
    public async Task ObjectOrKey_ThatIsMissing_IsNamed_WhileTheOldAgentServes()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var service = new TlsService(scene);
        await service.StartAsync();
        await scene.Kubectl.RunAsync("create", "configmap", "other-key", "--from-literal=ca.pem=a", "--namespace", scene.Name);
        await service.ExposeAsync("search", "HTTPS", Secret);
        await service.UntilServedAsync("search");
        await service.UntilReadySaysAsync("search", "True", "1 of 1");

        foreach (var (kind, name, cause) in ((string, string, string)[])[("Secret", "misspelt", "misspelt"), ("ConfigMap", "other-key", "non-existent")])
        {
            await service.ExposeAsync("search", "HTTPS", $"{{kind: {kind}, name: {name}}}");

            await scene.Kubectl.UntilAsync("the kubelet cannot mount it", scene.Name, "events --field-selector reason=FailedMount", Patience, events =>
                events.Any(found => $"{found["message"]}".Contains(cause, StringComparison.Ordinal)));
            await service.UntilReadySaysAsync("search", "True", $"check that the {kind} {name} exists in this namespace and has the key ca.crt");
            await service.UntilServedAsync("search");
        }
    }
}
