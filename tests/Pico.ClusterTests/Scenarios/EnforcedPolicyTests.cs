using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.Core.Customers;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Network policies with real packets. The probes use addresses, so that a failed lookup cannot pass for a denial.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
[Trait(IPFamily.Trait, IPFamily.IPv6)]
public sealed class EnforcedPolicyTests(PicoRelease pico)
{
    private const string Home = PicoRelease.Namespace;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>Without this, the other tests of policies would show nothing.</summary>
    [Fact]
    public async Task Cluster_DeniesAConnection_UnlessBothEgressAndIngressAllowIt()
    {
        var kubectl = await pico.ClusterAsync();
        await using var here = await TestNamespace.CreateAsync(pico);
        await using var there = await TestNamespace.CreateAsync(pico);
        var pods = await Task.WhenAll(ProbePod.StartAsync(kubectl, here.Name, "client"), ProbePod.StartAsync(kubectl, there.Name, "service"));
        var client = pods[0];
        string[] service = [pods[1].Address];
        await client.UntilReachesOnlyAsync(service, service);

        await DefaultDeny.ApplyAsync(kubectl, there.Name);
        await client.UntilReachesOnlyAsync(service);
        await there.ApplyAsync(Policy($"ingress: [{{from: [{NamespaceOf(here)}]}}]"));
        await client.UntilReachesOnlyAsync(service, service);

        await DefaultDeny.ApplyAsync(kubectl, here.Name);
        await client.UntilReachesOnlyAsync(service);
        await here.ApplyAsync(Policy($"egress: [{{to: [{NamespaceOf(there)}], ports: [{{port: {ProbePod.Port}}}]}}]"));
        await client.UntilReachesOnlyAsync(service, service);

        await here.ApplyAsync(Policy($"egress: [{{to: [{NamespaceOf(there)}], ports: [{{port: {ProbePod.Port + 1}}}]}}]"));
        await client.UntilReachesOnlyAsync(service);

        static string NamespaceOf(TestNamespace place) => $"{{namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {place.Name}}}}}}}";

        static string Policy(string rules) =>
            $"apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {{name: allow}}\nspec: {{podSelector: {{}}, {rules}}}";
    }

    [Fact]
    public async Task FromValues_EachAdmitTheirPeersToTheirPorts_AndNobodyElse()
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        await using var clients = await TestNamespace.CreateAsync(pico);
        try
        {
            var starting = ProbePod.StartAsync(kubectl, clients.Name, "client");
            string[] peers = ["proxy", "upstream", "admin", "remote"];
            await pico.InstallAsync(["server.replicas=1", "controller.replicas=1", "networkPolicy.enabled=true", .. peers.SelectMany(ValuesFor)]);
            var client = await starting;
            await ConnectCustomerAsync(clients, client.Address);
            var admitted = new Dictionary<string, string[]>
            {
                ["proxy"] = [await AddressOfServiceAsync("pico-proxy")],
                ["upstream"] = [await AddressOfServiceAsync("pico-upstream")],
                ["admin"] = [await AddressOfServiceAsync("pico-admin"), await AddressOfPodAsync(PicoRelease.ControllerPods, 8005)],
                ["remote"] = [await AddressOfServiceAsync("acme-shared")],
                ["own"] = [await AddressOfServiceAsync("acme-own")],
                ["stranger"] = [],
            };
            var gossip = await AddressOfPodAsync(PicoRelease.ServerPods, 8002);

            foreach (var (peer, expected) in admitted)
            {
                await client.LabelAsync($"peer={peer}");
                await client.UntilReachesOnlyAsync([gossip, .. admitted.Values.SelectMany(addresses => addresses)], expected);
            }
        }
        finally
        {
            await kubectl.TryAsync("delete", "pcu/acme", "--cascade=foreground", "--namespace", Home);
            await pico.ClusterWithoutItAsync();
        }

        string[] ValuesFor(string peer) =>
        [
            $@"networkPolicy.{peer}From[0].namespaceSelector.matchLabels.kubernetes\.io/metadata\.name={clients.Name}",
            $"networkPolicy.{peer}From[0].podSelector.matchLabels.peer={peer}",
        ];
    }

    // The port of a Service refuses connections until its agent is connected. The second endpoint has peers of its own.
    private async Task ConnectCustomerAsync(TestNamespace place, string service)
    {
        var secret = CustomerSecret.Create();
        await pico.Kubectl.ApplyAsync(Home, $$"""
            apiVersion: pico.dev/v1alpha1
            kind: PicoCustomer
            metadata: {name: acme}
            spec:
              credentials: [{sha256: "{{CustomerSecret.Hash(secret)}}"}]
              endpoints:
                - {name: shared, port: 80}
                - {name: own, port: 80, from: [{namespaceSelector: {}, podSelector: {matchLabels: {peer: own} } }]}
            """);
        await pico.Kubectl.RunAsync(
            "run", "agent", "--namespace", place.Name, $"--image={Images.Agent}", "--labels=peer=upstream", "--",
            "agent", "--server", $"ws://pico-upstream.{Home}.svc:8001", "--token", secret, "--endpoints", $"acme-shared/{service},acme-own/{service}");
    }

    private async Task<string> AddressOfServiceAsync(string name)
    {
        var service = await pico.Kubectl.UntilAsync($"{name} exists", Home, $"service/{name}", Patience, (JsonNode _) => true);
        return IPFamily.WithPort(service["spec"]!["clusterIP"], (int)service["spec"]!["ports"]![0]!["port"]!);
    }

    private async Task<string> AddressOfPodAsync(string pods, int port) =>
        IPFamily.WithPort((await pico.Kubectl.ListAsync(Home, pods)).Single(PicoRelease.IsReady)["status"]!["podIP"], port);
}
