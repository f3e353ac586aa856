using System.Net;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Services that are served by agents of the controller's.</summary>
public sealed class ServiceRefTests(PicoRelease pico)
{
    private static readonly TimeSpan AgentStarts = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait(IPFamily.Trait, IPFamily.IPv6)]
    public async Task ServiceRef_FromApplyToDeletion_ReachesTheServiceFollowsChangesAndLeavesNothing()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("web");
        await scene.DeployAsync(Manifests.Service("web", ""), "web");
        await scene.ApplyAsync(Service);

        await scene.ApplyAsync(Manifests.ServiceEndpoint("web", id, "web", "http"));
        await scene.UntilAllAnswerAsync(id, AgentStarts, IsFrom(8080));
        var pep = await scene.Kubectl.UntilAsync("both agents are ready", scene.Name, "pep/web", AgentStarts, p => (string?)p["status"]?["agents"] == "2/2");
        Assert.True(Conditions.IsTrue(pep, "Ready"));
        Assert.DoesNotContain("pico-agent", (await scene.Kubectl.ListAsync(scene.Name, "pods -l app=web"))[0]["spec"]!.ToJsonString(), StringComparison.Ordinal);

        // Another port of the Service, and fewer agents.
        await scene.ApplyAsync(Manifests.ServiceEndpoint("web", id, "web", "9091") + "\n  replicas: 1");
        await scene.UntilAllAnswerAsync(id, AgentStarts, IsFrom(8081));
        await scene.Kubectl.UntilAsync("one agent is left", scene.Name, "pep/web", AgentStarts, p => (string?)p["status"]?["agents"] == "1/1");

        // A Service that is not there yet.
        await scene.ApplyAsync(Manifests.ServiceEndpoint("web", id, "elsewhere", "http"));
        var missing = await scene.Kubectl.UntilAsync("it says so", scene.Name, "pep/web", AgentStarts, p => Conditions.IsFalse(p, "Programmed", "ServiceNotFound"));
        Assert.Contains("elsewhere", Conditions.Find(missing, "Programmed")!["message"]!.GetValue<string>(), StringComparison.Ordinal);
        await scene.ApplyAsync(Service.Replace("name: web", "name: elsewhere", StringComparison.Ordinal));
        await scene.Kubectl.UntilAsync("it is programmed", scene.Name, "pep/web", AgentStarts, p => Conditions.IsTrue(p, "Programmed"));
        await scene.UntilAllAnswerAsync(id, AgentStarts, IsFrom(8080));

        await scene.Kubectl.RunAsync("delete", "pep/web", "--namespace", scene.Name);
        await scene.UntilNoneServesAsync(id, AgentStarts);
        foreach (var what in (string[])["deployment/pico-agent-web", "serviceaccount/pico-agent-web", "poddisruptionbudget/pico-agent-web"])
            await scene.Kubectl.UntilGoneAsync(scene.Name, what, AgentStarts);
    }

    /// <summary>Kubernetes' own controllers use v1 Endpoints, so the API server's gauge always has those. Pico's permissions show that it does not.</summary>
    [Fact]
    public async Task Pico_UsesNoDeprecatedApi()
    {
        await pico.EnsureInstalledAsync();

        var used = (await pico.Kubectl.RunAsync("get", "--raw", "/metrics")).Split('\n')
            .Where(line => line.StartsWith("apiserver_requested_deprecated_apis{", StringComparison.Ordinal));

        Assert.All(used, line => Assert.Contains("resource=\"endpoints\"", line, StringComparison.Ordinal));
        foreach (var account in (string[])["pico-controller", "pico-server"])
        {
            var answer = await pico.Kubectl.TryAsync("auth", "can-i", "list", "endpoints", "--namespace=pico", $"--as=system:serviceaccount:pico:{account}");
            Assert.Equal("no", answer.Text.Trim());
        }
    }

    private static Func<HttpStatusCode, string, bool> IsFrom(int port) =>
        (status, body) => status == HttpStatusCode.OK && body.Contains($":{port} ", StringComparison.Ordinal);

    private static string Service =>
        """
        apiVersion: v1
        kind: Service
        metadata: {name: web}
        spec:
          selector: {app: web}
          ports:
            - {name: http, port: 80, targetPort: 8080}
            - {name: other, port: 9091, targetPort: 8081}
        """;
}
