using System.Text.Json.Nodes;
using Pico.Configuration.Loading;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Auth;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Fixtures.Server;

/// <summary>
/// The endpoints of an <see cref="AccessScene"/> as those of the workload clusters <c>acme</c> and <c>wiki</c>, with real agents in the namespace
/// <c>shop</c>. Each node reads the resources by itself, so that either can be late. The proxy port asks for no token.
/// </summary>
internal sealed class ItemScene : IAsyncDisposable
{
    /// <summary>The item, for two ServiceAccounts.</summary>
    public const string Private = "endpoints: [{name: net, namespace: shop, clients: [jobs/sync, jobs/other]}]";

    public const string Public = "endpoints: [{name: net, namespace: shop, clients: [jobs/sync, jobs/other], public: true}]";

    /// <summary>A rule that permits the same ID.</summary>
    public const string Prefix = "namespaces: {shop: [\"NAME-*\"]}";

    private readonly Dictionary<string, Accounts> _keys = new() { ["acme"] = new("acme"), ["wiki"] = new("wiki"), ["rival"] = new("rival") };

    /// <summary>The ways that an anonymous client has to a public endpoint.</summary>
    public static string[] OpenWays { get; } = [WayIn.ForwardTcp, "proxy-port HTTP/1.1", "proxy-port HTTP/2"];

    public AccessScene Access { get; private set; } = null!;

    public ClientProxyScene ClientProxy => Access.ClientProxy;

    public TestClusters AtTunnelsNode { get; } = new();

    /// <summary>Nobody reads these unless the client's node relays.</summary>
    public TestClusters AtClientsNode { get; } = new();

    public TestClaims Claims { get; } = new();

    /// <summary>Starts it with <paramref name="spec"/>, as for <see cref="Change"/>, and waits until both agents are there.</summary>
    public static async Task<ItemScene> StartAsync(bool isRelayed, string spec = Private, Action<ItemScene, ServerOptions>? configure = null)
    {
        var scene = new ItemScene();
        scene.Change(spec);
        scene.Access = await AccessScene.StartWithoutCustomersAsync(isRelayed, options =>
        {
            options.Upstream.Auth.WorkloadClusterSource = isRelayed && options.NodeId == "node-1" ? scene.AtClientsNode : scene.AtTunnelsNode;
            options.Upstream.Auth.ClaimSource = scene.Claims;
            options.Proxy.OpenEndpoints = ["acme-*", "wiki-*"];
            configure?.Invoke(scene, options);
        });
        foreach (var name in (string[])["acme", "wiki"])
            await scene.ClientProxy.StartAgentAsync(name, scene.Access.AddressOf(name), scene.PodToken(name));
        return scene;
    }

    /// <summary>A spec from YAML, with <paramref name="jwks"/> unless it has its own.</summary>
    public static JsonNode SpecOf(string yaml, string jwks)
    {
        var spec = JsonNode.Parse(YamlDocuments.Read(yaml)[0].Value.GetRawText())!;
        spec["jwks"] ??= jwks;
        return spec;
    }

    /// <summary>Gives both clusters the fields in <paramref name="spec"/>, where <c>NAME</c> is the cluster's name. Null deletes them.</summary>
    public void Change(string? spec, bool atTunnelsNode = true, bool atClientsNode = true)
    {
        Apply("acme", spec, atTunnelsNode, atClientsNode);
        Apply("wiki", spec, atTunnelsNode, atClientsNode);
    }

    /// <summary>The same for one cluster.</summary>
    public void Apply(string name, string? spec, bool atTunnelsNode = true, bool atClientsNode = true)
    {
        foreach (var clusters in new[] { atTunnelsNode ? AtTunnelsNode : null, atClientsNode ? AtClientsNode : null }.OfType<TestClusters>())
        {
            if (spec is null)
                clusters.Delete(name);
            else
                clusters.Apply(name, SpecOf(spec.Replace("NAME", name, StringComparison.Ordinal), _keys[name].Jwks));
        }
    }

    /// <summary>A cluster's key, as it stands in a set.</summary>
    public string KeyOf(string cluster) => _keys[cluster].Key;

    /// <summary>The token of a pod in a workload cluster.</summary>
    public string PodToken(string cluster, string @namespace = "shop") => _keys[cluster].Token(ClientProxy.Date.GetUtcNow(), @namespace);

    /// <summary>Opens a tunnel to the tunnels' node. Its service says "other".</summary>
    public Task<TestAgent> ConnectAgentAsync(string token) => TestAgent.ConnectAsync(
        ClientProxy.TunnelNode, token: token, serve: async stream =>
        {
            await stream.WriteAsync("other"u8.ToArray());
            await TestAgent.EchoAsync(stream);
        });

    /// <summary>Opens a stream of <c>forward</c> to the TCP endpoint, once that admits <paramref name="token"/>.</summary>
    public async Task<OpenStream> OpenAsync(string? token)
    {
        await Eventually.TrueAsync(() => Access.ServesAsync(WayIn.ForwardTcp, token ?? ""));
        var client = await TestAgent.ConnectAsync(ClientProxy.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: token);
        var stream = await client.Tunnel.OpenAsync(new() { EndpointId = AccessScene.Database, Protocol = EndpointProtocol.Tcp }, Stop);
        var open = new OpenStream(client, stream.AsStream());
        await open.Stream.ExpectAsync("hello");
        return open;
    }

    /// <summary>Waits until anonymous clients are served on all of their ways, or on none.</summary>
    public async Task UntilPublicAsync(bool isPublic)
    {
        foreach (var way in OpenWays)
            await Eventually.TrueAsync(async () => await Access.ServesAsync(way, "") == isPublic);
    }

    /// <summary>Asserts that no way leads an anonymous client, or one with a token for a prefix, to a service.</summary>
    public async Task AssertNotPublicAsync()
    {
        foreach (var way in WayIn.All.Where(way => !way.StartsWith("own-port", StringComparison.Ordinal)))
        {
            foreach (var token in new[] { "", ClientProxy.Token($"{WayIn.EndpointOf(way)[..4]}-*") })
                Assert.False(await Access.ServesAsync(way, token), way);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Access.DisposeAsync();
        Assert.DoesNotContain("Internal error", $"{ClientProxy.Log}", StringComparison.Ordinal);
    }

    /// <summary>A client's open connection.</summary>
    internal sealed record OpenStream(TestAgent Client, Stream Stream) : IAsyncDisposable
    {
        public Task EchoAsync() => Stream.EchoAsync();

        /// <summary>Asserts that it is reset without sending anything.</summary>
        public Task AssertCutAsync() =>
            Assert.ThrowsAnyAsync<IOException>(() => Stream.ExpectAsync("x").WaitAsync(ClientProxyScene.Patience, PacedClock.Shared, Stop));

        public ValueTask DisposeAsync() => Client.DisposeAsync();
    }
}
