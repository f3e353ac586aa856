using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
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
