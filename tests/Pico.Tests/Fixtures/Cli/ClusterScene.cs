using System.Text.Json.Nodes;
using Pico.Server.Admin.Status;
using Pico.Server.Admin.WorkloadClusters;
using Pico.Server.Hosting;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Fixtures.Cli;

/// <summary>Real servers with PicoWorkloadClusters. Agents connect to the last server, and the first is asked.</summary>
internal sealed class ClusterScene(Action<ServerOptions>? configure = null, TimeProvider? time = null) : IAsyncDisposable
{
    private readonly List<TestServer> _servers = [];
    private readonly List<TestAgent> _agents = [];
    private readonly Dictionary<string, ClusterSigner> _signers = [];
    private readonly string _key = TestCluster.CreateKey();
    private int _started;

    /// <summary>The resources of the servers that start from now on.</summary>
    public TestClusters Clusters { get; set; } = new();

    public TestServer Server => _servers[0];

    public TestServer Newest => _servers[^1];

    public ClusterSigner KeyOf(string cluster) => _signers.TryGetValue(cluster, out var signer) ? signer : _signers[cluster] = new();

    /// <summary>Applies a cluster that has its own key, and permits <c>NAME-*</c> and <paramref name="ids"/>.</summary>
    public void Apply(string name, Action<JsonObject>? change = null, params string[] ids)
    {
        var rule = new JsonArray([.. ids.Append($"{name}-*").Select(id => (JsonNode)id)]);
        var spec = new JsonObject { ["jwks"] = KeyOf(name).Jwks, ["namespaces"] = new JsonObject { ["shop"] = rule } };
        change?.Invoke(spec);
        Clusters.Apply(name, spec);
    }

    public async Task AddServersAsync(int count)
    {
        for (var i = 0; i < count; i++)
        {
            _servers.Add(await TestServer.LaunchAsync(Configure, time: time));
            await TestCluster.WaitUntilJoinedAsync(_servers);
        }
    }

    /// <summary>Replaces each server, as a rolling update does. Each new one must first know <paramref name="offlineEndpoint"/> by itself.</summary>
    public async Task ReplaceServersAsync(string offlineEndpoint)
    {
        foreach (var old in _servers.ToArray())
        {
            await AddServersAsync(1);
            await Eventually.TrueAsync(() => Newest.Get<RouteTable>().Offline.Find(offlineEndpoint) is not null);
            _servers.Remove(old);
            await old.Server.StopAsync(TestContext.Current.CancellationToken);
            await old.DisposeAsync();
        }
    }

    /// <summary>Opens a tunnel with a token of <paramref name="cluster"/>, and registers the endpoints.</summary>
    public async Task<TestAgent> ConnectAsync(string cluster, params string[] endpoints)
    {
        var agent = await ConnectWithAsync(KeyOf(cluster).Sign(PacedClock.Shared.GetUtcNow()));
        foreach (var endpoint in endpoints)
        {
            Assert.Null(await agent.RegisterAsync(endpoint));
            await Server.StatusAsync(status => status.Endpoints.Any(each => each.Id == endpoint));
        }

        return agent;
    }

    public async Task<TestAgent> ConnectWithAsync(string token)
    {
        var hello = new TunnelHello { Id = $"pod-{_agents.Count}", Name = $"pod-{_agents.Count}", Software = "pico/1.0.0" };
        _agents.Add(await TestAgent.ConnectAsync(Newest, hello, token: token));
        return _agents[^1];
    }

    /// <summary>Waits until the cluster's status is as wanted.</summary>
    public async Task<WorkloadClusterStatus> StatusAsync(string cluster, Predicate<WorkloadClusterStatus> wanted)
    {
        WorkloadClusterStatus? status = null;
        await Record.ExceptionAsync(() => Eventually.TrueAsync(async () =>
        {
            using var response = await Server.AdminAsync("/status/clusters");
            var page = await response.Content.ReadFromJsonAsync(StatusJson.Default.StatusPageWorkloadClusterStatus, TestContext.Current.CancellationToken);
            status = page!.Items.FirstOrDefault(each => each.Name == cluster);
            return status is not null && wanted(status);
        }));
        Assert.True(status is not null && wanted(status), $"{cluster} is not as expected: {status}");
        return status;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var agent in _agents)
            await agent.DisposeAsync();
        foreach (var server in _servers)
            await server.DisposeAsync();
    }

    private void Configure(ServerOptions options)
    {
        options.NodeId = $"node-{_started++}";
        options.Cluster.BindAddress = "127.0.0.1:0";
        options.Cluster.Join = [_servers.Count == 0 ? "127.0.0.1" : $"{Server.Server.ClusterAddress}"];
        options.Cluster.JoinTimeout = TimeSpan.FromMilliseconds(300);
        options.Cluster.Key = _key;
        options.Upstream.Auth.Secret = TokenMint.Secret;
        options.Upstream.Auth.WorkloadClusterSource = Clusters;
        configure?.Invoke(options);
    }
}
