using System.Text.Json.Nodes;
using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

// Who may create a remote endpoint, register it, and connect to it.
public sealed partial class RemoteServiceTests
{
    [Fact]
    public async Task Editor_OfAnotherNamespace_GetsNoService_AndIsToldWhy()
    {
        await scene.StartAsync();
        await MakeEditorAsync("editor", "picoendpoints");
        var manifest = Manifests.RemoteEndpoint("editors-db", "TCP", 5432);

        var atHome = await scene.Kubectl.TryApplyAsync(Home, manifest, "--as=editor");
        (await scene.Kubectl.TryApplyAsync(scene.Tenant.Name, manifest, "--as=editor")).Succeeded();

        Assert.Contains("Forbidden", atHome.Error, StringComparison.Ordinal);
        var refused = await scene.Kubectl.UntilAsync("it is refused", scene.Tenant.Name, "pep/editors-db", Patience, pep => Conditions.IsFalse(pep, "Accepted", "WrongNamespace"));
        var message = $"{Conditions.Find(refused, "Accepted")!["message"]}";
        Report(message);
        Assert.Contains($"own namespace ({Home})", message, StringComparison.Ordinal);
        Assert.Null(refused["status"]!["targetPort"]);
        Assert.Null(await scene.Kubectl.FindAsync(scene.Tenant.Name, "service/editors-db"));
        Assert.Null(await scene.Kubectl.FindAsync(Home, "service/editors-db"));
    }

    [Fact]
    public async Task Agent_WhoseTokenDoesNotNameTheId_IsRefused_AndToldWhy()
    {
        await scene.StartAsync();
        (string Token, string Reason)[] strangers =
        [
            (await scene.Kubectl.CreateTokenAsync(scene.Tenant.Name, "pico"), "ServiceAccount"),
            (await scene.Kubectl.CreateTokenAsync(Home, "pico"), "ServiceAccount"),
            (await scene.MintAsync("other-db"), "does not permit 'globex-db'"),
            (await scene.MintAsync("globex-*"), "exact ID"),
        ];

        foreach (var (token, reason) in strangers)
        {
            await using var agent = scene.StartAgent(token, $"globex-db/tcp://localhost:{scene.Customer.WebPort}");
            await Eventually.TrueAsync($"the agent is told '{reason}'", Patience, () => agent.Log.Contains(reason, StringComparison.Ordinal));
            Report(agent.Log.Split('\n').First(line => line.Contains(reason, StringComparison.Ordinal)));
            Assert.DoesNotContain("Registered", agent.Log, StringComparison.Ordinal);
        }
    }

    // This checks the objects. EnforcedPolicyTests sends packets.
    [Fact]
    public async Task ServiceFrom_BecomesTheOnlyPolicyForThePort_AndGoesWithTheResource()
    {
        const string Name = "restricted-db";
        await scene.StartAsync();
        var patch = Rendering.Parse(Page.Yaml("restricted.yaml")).Objects[0].Json;
        await scene.Kubectl.ApplyAsync(Home, Manifests.RemoteEndpoint(Name, "TCP", 5432));
        var service = await scene.Kubectl.UntilAsync("the Service exists", Home, $"service/{Name}", Patience, (JsonNode _) => true);

        await scene.Kubectl.RunAsync("patch", $"pep/{Name}", "--namespace", Home, "--type=merge", "--patch", patch.ToJsonString());

        var policy = await scene.Kubectl.UntilAsync("the policy names the peers", Home, $"networkpolicy/pico-remote-{Name}", Patience, (JsonNode found) =>
            JsonNode.DeepEquals(found["spec"]!["ingress"]![0]!["from"], patch["spec"]!["service"]!["from"]));
        var port = service["spec"]!["ports"]![0]!["targetPort"];
        var rules = (await scene.Kubectl.ListAsync(Home, "networkpolicies")).SelectMany(p => p["spec"]!["ingress"]?.AsArray() ?? []);
        var admitting = Assert.Single(rules, rule => rule!["ports"]?.AsArray().Any(p => JsonNode.DeepEquals(p!["port"], port)) ?? true);
        Assert.True(JsonNode.DeepEquals(policy["spec"]!["ingress"]![0], admitting));
        Assert.True(JsonNode.DeepEquals(service["spec"]!["selector"], policy["spec"]!["podSelector"]!["matchLabels"]));

        await scene.Kubectl.RunAsync("delete", $"pep/{Name}", "--namespace", Home);
        await scene.Kubectl.UntilGoneAsync(Home, $"service/{Name}", Patience);
        await scene.Kubectl.UntilGoneAsync(Home, $"networkpolicy/pico-remote-{Name}", Patience);
    }

    private async Task MakeEditorAsync(string user, string resource)
    {
        await scene.Kubectl.RunAsync("create", "rolebinding", user, "--clusterrole=edit", $"--user={user}", "--namespace", scene.Tenant.Name);
        await Eventually.TrueAsync($"{user} may create {resource}", Patience, async _ =>
            (await scene.Kubectl.TryAsync("auth", "can-i", "create", resource, $"--as={user}", "--namespace", scene.Tenant.Name)).ExitCode == 0);
    }
}
