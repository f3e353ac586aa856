using Pico.Server.Auth.Issuers;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Cli.Status;

/// <summary><c>pico status</c> with pods of three Kubernetes clusters at two servers.</summary>
public sealed class AgentOriginTests
{
    [Fact]
    public async Task Endpoint_WhoseAgentIsAtAnotherServer_DoesNotShowThatServerAsItsAgent()
    {
        await using var servers = await TestCluster.StartAsync(2);
        await using var agent = await servers[0].ServeHttpAsync("orders");
        await servers.KnowAsync("orders", 1);

        await servers[1].ShowsAsync("endpoint orders", @"node-0 +\(on another server\)");
    }

    [Fact]
    public async Task Status_ShowsAndFindsAgentsByClusterAndNamespace_AndListsTheClustersOfAnEndpoint()
    {
        using var folder = new TempFolder();
        var (home, edge, far) = (new Accounts("home"), new Accounts("edge"), new Accounts("far"));
        // Together, these are longer than the subject that the status shows.
        var (longCluster, longNamespace) = (new string('c', 63), new string('n', 63));
        IssuerOptions[] issuers = [Issuer("cluster", home), Issuer("edge", edge), Issuer(longCluster, far)];
        await using var servers = await TestCluster.StartAsync(2, options => options.Upstream.Issuers = issuers);
        await using var local = await ConnectAsync(0, "pod-a", home, "shop", "orders");
        await using var firstTunnel = await ConnectAsync(0, "pod-b", edge, "shop", "orders");
        await using var secondTunnel = await ConnectAsync(1, "pod-b", edge, "shop", "orders");
        await using var elsewhere = await ConnectAsync(1, "pod-c", edge, "canary", "orders");
        await using var unrelated = await ConnectAsync(1, "pod-d", far, longNamespace, "billing");

        await servers[0].ShowsAsync("agents --search shop", @"\AAGENT +CLUSTER +NAMESPACE .*\npod-a +\(local\) +shop .*\npod-b +edge +shop .*\n\z");
        await servers[0].ShowsAsync("agents --search EDGE", @"\AAGENT.*\npod-b .*\npod-c +edge +canary .*\n\z");
        await servers[0].ShowsAsync("agents --search (local)/shop", @"\AAGENT.*\npod-a .*\n\z");
        await servers[0].ShowsAsync($"agents --search {longNamespace} --output wide", $@"\AAGENT.*\npod-d +{longCluster} +{longNamespace} .*\n\z");
        await servers[0].ShowsAsync("tunnels --search edge/shop", @"\AAGENT +CLUSTER +NAMESPACE .*\npod-b +edge +shop .*\nThese are only .*\n\z");
        await servers[0].ShowsAsync("endpoint orders", @"state: +healthy\nclusters: +\(local\) with 1 agent, edge with 2 agents\nrequests:");

        IssuerOptions Issuer(string name, Accounts accounts) => new()
        {
            Name = name,
            IsLocal = accounts == home,
            Namespaces = accounts == home ? [] : new Dictionary<string, IReadOnlyList<string>> { ["*"] = ["orders", "billing"] },
            Tokens = { JwksFile = folder.Write($"{name}.jwks", accounts.Jwks) },
        };

        async Task<TestAgent> ConnectAsync(int server, string pod, Accounts accounts, string @namespace, string endpoint)
        {
            var token = accounts.Token(PacedClock.Shared.GetUtcNow(), @namespace);
            var agent = await TestAgent.ConnectAsync(servers[server], new() { Id = pod, Name = pod, Software = "test/1" }, token: token);
            Assert.Null(await agent.RegisterAsync(endpoint));
            return agent;
        }
    }
}
