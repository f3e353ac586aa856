using System.Net;
using Pico.Server.Auth.Issuers;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Auth.WorkloadClusters;

/// <summary>
/// A cluster moves from <c>auth.issuers</c> to a PicoWorkloadCluster with a public and a private item. Server 0 still has the issuer, and server 1 is
/// its replacement in the rolling update that removes it.
/// </summary>
public sealed class ItemMigrationTests : IDisposable
{
    private const string Items = "endpoints: [{name: web, namespace: shop, public: true}, {name: admin, namespace: shop, clients: [jobs/sync]}]";

    private readonly ClusterSigner _signer = new();
    private readonly TestClusters _clusters = new();
    private readonly TempFolder _folder = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = PacedClock.RealPatience };

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    [Theory(Timeout = 180_000)]
    [InlineData("edge-*")]
    [InlineData("edge-web", "edge-admin")]
    public async Task Migration_AtEachStep_ServesThePublicItem_AndNeverThePrivateOne(params string[] issuersRule)
    {
        await using var servers = await TestCluster.StartAsync(2, options => Configure(options, issuersRule));
        await using var before = await ServeAsync(servers[0]);
        await UntilAsync(servers[0], "edge-admin", HttpStatusCode.OK);

        _clusters.Apply("edge", ItemScene.SpecOf(Items, _signer.Jwks));

        await UntilAsync(servers[0], "edge-admin", HttpStatusCode.BadGateway);
        Assert.Equal(HttpStatusCode.OK, await GetAsync(servers[0], "edge-web"));
        await AssertAccessAsync();

        await using var after = await ServeAsync(servers[1]);
        await AssertAccessAsync();
        await before.Tunnel.CloseAsync(TunnelError.None, "its server stops");
        await servers.KnowAsync("edge-web", 1);
        await AssertAccessAsync();

        async Task AssertAccessAsync()
        {
            foreach (var server in (TestServer[])[servers[0], servers[1]])
            {
                await UntilAsync(server, "edge-web", HttpStatusCode.OK);
                Assert.Equal(HttpStatusCode.BadGateway, await GetAsync(server, "edge-admin"));
            }
        }
    }

    private static async Task AnswerAsync(TunnelStream stream)
    {
        await using var connection = stream.AsStream();
        using var reader = new StreamReader(connection);
        while (await reader.ReadLineAsync() is { } line)
        {
            if (line.Length == 0)
                await connection.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
        }
    }

    private void Configure(ServerOptions options, string[] rule)
    {
        options.Proxy.RestartWait = TimeSpan.Zero;
        options.Upstream.Auth.Secret = TokenMint.Secret;
        options.Upstream.Auth.WorkloadClusterSource = _clusters;
        if (options.NodeId != "node-0")
            return;
        var namespaces = new Dictionary<string, IReadOnlyList<string>> { ["shop"] = rule };
        options.Upstream.Issuers = [new IssuerOptions { Name = "edge", Namespaces = namespaces, Tokens = { JwksFile = _folder.Write("keys", _signer.Jwks) } }];
    }

    private async Task<TestAgent> ServeAsync(TestServer server)
    {
        var hello = new TunnelHello { Id = $"{Guid.NewGuid():N}" };
        var agent = await TestAgent.ConnectAsync(server, hello, token: _signer.Sign(PacedClock.Shared.GetUtcNow()), serve: AnswerAsync);
        Assert.Null(await agent.RegisterAsync("edge-web", EndpointProtocol.Http));
        Assert.Null(await agent.RegisterAsync("edge-admin", EndpointProtocol.Http));
        return agent;
    }

    private Task UntilAsync(TestServer server, string endpoint, HttpStatusCode status) => Eventually.TrueAsync(async () =>
    {
        try
        {
            return await GetAsync(server, endpoint) == status;
        }
        catch (HttpRequestException)
        {
            return false; // a request is cut if its endpoint closes meanwhile
        }
    });

    private async Task<HttpStatusCode> GetAsync(TestServer server, string endpoint)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{server.Server.ProxyAddress}/") { Headers = { { "x-pico-endpoint", endpoint } } };
        using var response = await _http.SendAsync(request, TestContext.Current.CancellationToken);
        return response.StatusCode;
    }
}
