using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Pico.Core.Endpoints;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Fleet.Problems;
using Pico.Server.Admin.Status;
using Pico.Server.Hosting;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Opening;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;
using ActivityContext = System.Diagnostics.ActivityContext;

namespace Pico.Tests.Fixtures.Server;

/// <summary>
/// Servers that three workload clusters share. Each may register <c>NAME-*</c> and <c>catalog</c>, and has the public item <c>NAME-web</c>.
/// Agents connect to the first server, and clients to the last.
/// </summary>
internal sealed class SiteScene : IAsyncDisposable
{
    /// <summary>A request after which its connection takes the general path.</summary>
    public const string ToGeneralPath = "GET /pico/v1/x HTTP/1.1\r\nHost: localhost\r\n\r\n";

    private readonly Dictionary<string, ClusterSigner> _signers = new() { ["big"] = new(), ["small"] = new(), ["third"] = new() };
    private readonly List<IAsyncDisposable> _parts = [];
    private int _count;

    public TestCluster Servers { get; private set; } = null!;

    public TestClusters Clusters { get; } = new();

    public TestCustomers Customers { get; } = new();

    public TestClaims Claims { get; } = new();

    public RecordingLogger Log { get; } = new();

    public TestServer OfAgents => Servers[0];

    public TestServer OfClients => Servers[_count - 1];

    public RouteTable Routes => OfAgents.Get<RouteTable>();

    public static async Task<SiteScene> StartAsync(int servers = 1, Action<ServerOptions>? configure = null)
    {
        var scene = new SiteScene { _count = servers };
        foreach (var name in scene._signers.Keys)
            scene.Permit(name, $"{name}-*", "catalog");
        scene.Servers = await TestCluster.StartAsync(servers, Configure, scene.Log);
        return scene;

        void Configure(ServerOptions options)
        {
            options.Upstream.Auth.Secret = TokenMint.Secret;
            options.Upstream.Auth.WorkloadClusterSource = scene.Clusters;
            options.Upstream.Auth.CustomerSource = scene.Customers;
            options.Upstream.Auth.ClaimSource = scene.Claims;
            options.Proxy.RestartWait = TimeSpan.Zero;
            configure?.Invoke(options);
        }
    }

    /// <summary>Replaces a cluster's rule.</summary>
    public void Permit(string cluster, params JsonNode[] endpoints) => Clusters.Apply(cluster, new JsonObject
    {
        ["jwks"] = _signers[cluster].Jwks,
        ["namespaces"] = new JsonObject { ["shop"] = new JsonArray(endpoints) },
        ["endpoints"] = JsonNode.Parse("""[{"name": "web", "namespace": "shop", "public": true}]"""),
    });

    /// <summary>Opens the tunnel of a new pod. Null stands for an agent of no cluster.</summary>
    public async Task<TestAgent> ConnectAsync(string? cluster, Func<TunnelStream, Task>? serve = null, TunnelHello? hello = null)
    {
        var (now, pod) = (PacedClock.Shared.GetUtcNow(), $"{Guid.NewGuid():N}");
        var token = cluster is null ? TokenMint.Create("HS256", now) : _signers[cluster].Sign(now, claims => claims["kubernetes.io"]!["pod"]!["uid"] = pod);
        return Own(await TestAgent.ConnectAsync(OfAgents, (hello ?? new() { Id = "" }) with { Id = pod, Name = $"{cluster}-pod" }, serve, token));
    }

    /// <summary>Starts a pod that serves <paramref name="endpoint"/>, and waits until the clients' server knows of it.</summary>
    public async Task<TestAgent> ServeAsync(
        string? cluster, string endpoint, Func<TunnelStream, Task> serve, EndpointProtocol protocol = EndpointProtocol.Http, string policy = "")
    {
        var agent = await ConnectAsync(cluster, serve);
        var registration = new Registration { Id = 1, EndpointId = endpoint, Protocol = protocol, Policy = policy, Reach = TestAgent.ReachOf(protocol) };
        Assert.Null(await agent.Tunnel.RegisterAsync(registration, Stop));
        await Eventually.TrueAsync(() => OfClients.Get<RouteTable>().TryGet(endpoint, out _));
        return agent;
    }

    /// <summary>Adds an upstream without a tunnel to the agents' server, for tests that need thousands.</summary>
    public Upstream AddUpstream(string endpoint, ulong agent = 0, EndpointPolicy? policy = null)
    {
        var upstream = new Replica(endpoint, agent) { Policy = policy ?? EndpointPolicy.None };
        Assert.Null(Routes.Add(upstream));
        return upstream;
    }

    public async Task<T> GetAsync<T>(string path, JsonTypeInfo<T> type)
    {
        using var response = await OfClients.AdminAsync(path);
        return (await response.Content.ReadFromJsonAsync(type, Stop))!;
    }

    public async Task<IReadOnlyList<ClusterProblem>> ProblemsAsync() =>
        (await GetAsync("/status?scope=cluster", StatusJson.Default.ServerStatus)).Cluster!.Problems;

    /// <summary>The messages of a server's events about limits.</summary>
    public static string[] LimitEventsOf(TestServer server) =>
        [.. server.Get<EventLog>().ReadLast(EventLog.Capacity).Items.Where(each => each.Kind == EventKind.LimitReached).Select(each => each.Message)];

    public static async Task ReadUntilAsync(Stream stream, string end)
    {
        var one = new byte[1];
        for (var text = ""; !text.EndsWith(end, StringComparison.Ordinal); text += (char)one[0])
            await stream.ReadExactlyAsync(one, Stop);
    }

    public T Own<T>(T part)
        where T : IAsyncDisposable
    {
        _parts.Add(part);
        return part;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var part in Enumerable.Reverse(_parts))
            await part.DisposeAsync();
        await Servers.DisposeAsync();
        Log.Dispose();
        Assert.DoesNotContain("Internal error", $"{Log}", StringComparison.Ordinal);
    }

    private sealed class Replica(string endpoint, ulong agent) : Upstream(endpoint, EndpointProtocol.Http, PacedClock.Shared)
    {
        public override ulong AgentKey => agent;

        public override string Description => "a replica";

        public override ValueTask<TunnelStream> OpenAsync(StreamClient? client, ActivityContext trace, CancellationToken cancellationToken) =>
            throw new StreamException(StreamError.ServiceUnreachable, "It has no tunnel.");
    }
}
