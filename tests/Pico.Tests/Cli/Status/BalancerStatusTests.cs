using Pico.Server.Admin.Fleet.Problems;
using Pico.Server.Admin.Status;
using Pico.Server.Auth.Issuers;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Cli.Status;

/// <summary>Three servers, a workload cluster with four pods, and three customers. Each site reaches one server, so no server sees three fail.</summary>
[Slow(OnlyWaits = true)]
public sealed class BalancerStatusTests : IAsyncLifetime
{
    private const string OneRow =
        @"\APROBLEM.*\nload balancer or network +failed +\w+ +1 cluster and 3 customers stopped responding at the same time \(.*load balancer.*\n\n";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private readonly TempFolder _folder = new();
    private readonly Dictionary<string, TcpRelay> _paths = [];
    private readonly List<RunningAgent> _agents = [];
    private TestCluster _servers = null!;

    public async ValueTask InitializeAsync()
    {
        var (records, keys) = (new TestCustomers(), new Accounts("store"));
        var secrets = ((string[])["acme", "bolt", "cora"]).Select(name => (Name: name, Secret: records.Add(name, "{name: db}"))).ToList();
        var issuer = new IssuerOptions
        {
            Name = "store",
            Namespaces = new Dictionary<string, IReadOnlyList<string>> { ["*"] = ["store-*"] },
            Tokens = { JwksFile = _folder.Write("store", keys.Jwks) },
        };
        _servers = await TestCluster.StartAsync(3, options =>
        {
            options.Upstream.Auth.CustomerSource = records;
            options.Upstream.Issuers = [issuer];
            options.Upstream.ResumeTimeout = TimeSpan.FromSeconds(12);
        });
        foreach (var (server, customer) in secrets.Index())
            await ConnectAsync(customer.Name, server, customer.Secret, $"{customer.Name}-db");
        for (var pod = 0; pod < 4; pod++)
            await ConnectAsync("store", server: 0, keys.Token(PacedClock.Shared.GetUtcNow(), $"team-{pod}"), $"store-db{pod}");
        await _servers[0].ShowsAsync("all", @"\Anode:");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var path in _paths.Values)
            path.Dispose();
        await Task.WhenAll(_agents.Select(agent => agent.DisposeAsync().AsTask()));
        await _servers.DisposeAsync();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Balancer_ThatFails_IsTheOnlyRowAtEachServer_UntilItReturns(bool isSilent)
    {
        var targets = _paths.Values.ToDictionary(path => path, path => path.Target);
        foreach (var path in _paths.Values)
            Fail(path, isSilent);

        for (var server = 0; server < 3; server++)
            await _servers[server].ShowsAsync("all", OneRow);
        await Eventually.TrueAsync(
            "all sites are offline", Patience, async _ => await SummarizeAsync(_servers[0]) is { CustomersOffline: 3, WorkloadClustersOffline: 1 });
        for (var server = 0; server < 3; server++)
            await _servers[server].ShowsAsync("all", OneRow);
        Assert.Equal(["acme", "bolt", "cora", "store"], (await SummarizeAsync(_servers[0])).Problems.Select(problem => problem.Name).Order());

        foreach (var (path, target) in targets)
            path.Target = target;

        await _servers[0].ShowsAsync("all", @"\A(?!(?s:.*)load balancer or network)(?s:.*)customers:");
    }

    [Fact]
    public async Task Site_WithMostOfTheAgents_DiesAlone()
    {
        Fail(_paths["store"], isSilent: false);

        await Eventually.TrueAsync("the cluster is offline", Patience, async _ =>
        {
            var rows = (await SummarizeAsync(_servers[1])).ProblemGroups!;
            Assert.DoesNotContain(rows, row => row.Kind == "balancer");
            return rows is [{ Kind: "cluster", Name: "store", State: "offline" }];
        });
    }

    private static void Fail(TcpRelay path, bool isSilent)
    {
        path.Target = null;
        if (isSilent)
            path.Silence();
        else
            path.Cut();
    }

    private static async Task<ClusterSummary> SummarizeAsync(TestServer server)
    {
        using var response = await server.AdminAsync("/status?scope=cluster");
        return (await response.Content.ReadFromJsonAsync(StatusJson.Default.ServerStatus, TestContext.Current.CancellationToken))!.Cluster!;
    }

    private async Task ConnectAsync(string site, int server, string token, string endpoint)
    {
        if (!_paths.TryGetValue(site, out var path))
            _paths[site] = path = new(_servers[server].Server.UpstreamAddress);
        _agents.Add(new(new()
        {
            Name = endpoint,
            Servers = [path.Url],
            Token = token,
            Connections = 1,
            GracePeriod = TimeSpan.Zero,
            Endpoints = [LoggedAgent.Spec($"{endpoint}/tcp://{_servers[server].Server.AdminAddress}")],
        }));
        await _servers.KnowAsync(endpoint, 1);
    }
}
