using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text.Json.Nodes;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.WorkloadClusters;

/// <summary>
/// The PicoWorkloadCluster <c>store</c>, which permits the TCP endpoints <c>db</c> and <c>cache</c>. Only the server with its tunnels knows of it,
/// so a server that relays a stream cannot help to end it. The date stands still.
/// </summary>
internal sealed class StoreScene : IAsyncDisposable
{
    private TestCluster _servers = null!;
    private int _clientsServer;

    public ClusterSigner Signer { get; } = new();

    public TestClusters Clusters { get; } = new();

    public HeldDate Date { get; } = new();

    public RecordingLogger Log { get; } = new();

    /// <summary>The server with the tunnels.</summary>
    public TestServer Server => _servers[0];

    public static async Task<StoreScene> StartAsync(bool isRelayed = false, TestClaims? claims = null)
    {
        var scene = new StoreScene { _clientsServer = isRelayed ? 1 : 0 };
        scene.Change();
        scene._servers = await TestCluster.StartAsync(isRelayed ? 2 : 1, options => scene.Configure(options, claims), scene.Log, scene.Date);
        return scene;
    }

    /// <summary>Applies the original spec, except for one field.</summary>
    public void Change(string? field = null, JsonNode? value = null)
    {
        var spec = new JsonObject { ["jwks"] = Signer.Jwks, ["namespaces"] = new JsonObject { ["shop"] = new JsonArray("db", "cache") } };
        if (field is not null)
            spec[field] = value;
        Clusters.Apply("store", spec);
    }

    public void Permit(params JsonNode[] endpoints) => Change("namespaces", new JsonObject { ["shop"] = new JsonArray(endpoints) });

    public string Token(ClusterSigner? signer = null, int minutes = 600) =>
        (signer ?? Signer).Sign(Date.GetUtcNow(), claims => claims["exp"] = Date.GetUtcNow().AddMinutes(minutes).ToUnixTimeSeconds());

    /// <summary>Opens a tunnel that serves both endpoints with an echo.</summary>
    public async Task<TestAgent> ServeAsync(string? token = null)
    {
        var hello = new TunnelHello { Id = $"{Guid.NewGuid():N}" };
        var agent = await TestAgent.ConnectAsync(Server, hello, token: token ?? Token(), serve: TestAgent.EchoAsync);
        Assert.Null(await agent.RegisterAsync("db"));
        Assert.Null(await agent.RegisterAsync("cache"));
        return agent;
    }

    /// <summary>Does the first half of a handshake, in which the server verifies the token.</summary>
    public async Task<FrameworkWebSocketTransport> UpgradeAsync(string? token = null)
    {
        var socket = new ClientWebSocket();
        socket.Options.AddSubProtocol("pico.v1");
        socket.Options.SetRequestHeader("Authorization", $"Bearer {token ?? Token()}");
        await socket.ConnectAsync(new($"ws://{Server.Server.UpstreamAddress}/pico/v1/tunnel"), Stop);
        return new(socket);
    }

    /// <summary>Opens a client's connection.</summary>
    public async Task<NetworkStream> OpenAsync(string endpoint = "db")
    {
        await _servers.KnowAsync(endpoint, 1);
        var client = await ConnectAsync((await _servers[_clientsServer].PortAsync(endpoint)).Port);
        await client.EchoAsync();
        return client;
    }

    public async ValueTask DisposeAsync()
    {
        await _servers.DisposeAsync();
        Log.Dispose();
        Assert.DoesNotContain("Internal error", $"{Log}", StringComparison.Ordinal);
    }

    private void Configure(ServerOptions options, TestClaims? claims)
    {
        options.Proxy.Ports = [Port("db"), Port("cache")];
        options.GracePeriod = TimeSpan.FromHours(1);
        options.Upstream.Auth.ClaimSource = claims;
        options.Upstream.Auth.Secret = TokenMint.Secret;
        options.Upstream.Auth.WorkloadClusterSource = options.NodeId == "node-0" ? Clusters : null;
    }
}
