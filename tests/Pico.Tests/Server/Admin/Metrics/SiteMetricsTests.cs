using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Admin.Metrics;

/// <summary>What metrics, logs and events say of the endpoints and agents of customers and workload clusters.</summary>
public sealed class SiteMetricsTests
{
    private const string Problem = "pico_endpoint_problem";
    private const string Items =
        "endpoints: [{name: web, namespace: shop, public: true}, {name: kube, namespace: shop}, {name: cache, namespace: shop}, {name: db, namespace: shop}]";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Item_ThatLosesItsAgent_IsAProblemAtEveryServer_UntilItsClusterIsSuspended()
    {
        await using var scene = await StartAsync(servers: 2);
        await ProblemsAreAsync(scene.Server); // the cluster has never connected
        await scene.ConnectAsync("store", "store-web", "store-kube", "store-cache");
        await ProblemsAreAsync(scene.Server, "store-db store 1"); // as after a restart of all servers
        var database = await scene.ConnectAsync("store", "store-db");
        await ProblemsAreAsync(scene.Server);

        await database.Tunnel.CloseAsync(TunnelError.None, "it stops");

        await ProblemsAreAsync(scene.Server, "store-db store 1");
        await ProblemsAreAsync(scene.Newest, "store-db store 1");
        scene.Clusters.Apply("store", ItemScene.SpecOf($"{Items}\nsuspended: true", scene.KeyOf("store").Jwks));
        await ProblemsAreAsync(scene.Server);
    }

    [Fact]
    public async Task FailingService_IsAProblem_OnlyOnceNoReplicaAtAnyServerReachesIt()
    {
        await using var scene = await StartAsync(servers: 1);
        await scene.ConnectAsync("store", "store-web", "store-kube");
        await RegisterFailingAsync(await scene.ConnectAsync("store"), "store-cache", "store-db");
        await scene.AddServersAsync(1);
        var healthy = await scene.ConnectAsync("store", "store-db");
        await Eventually.TrueAsync(() => scene.Server.Get<RouteTable>().TryGet("store-db", out var endpoint) && endpoint.Upstreams.Length == 2);

        // Both are judged together, so the first shows that the second has been judged too.
        await ProblemsAreAsync(scene.Server, "store-cache store 1");

        await RegisterFailingAsync(await scene.ConnectAsync("store"), "store-db");
        await healthy.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await ProblemsAreAsync(scene.Server, "store-cache store 1", "store-db store 1");

        await scene.ConnectAsync("store", "store-cache", "store-db");
        await ProblemsAreAsync(scene.Server);
    }

    [Fact]
    public async Task CustomersEntry_IsAProblem_OnlyWhileAnotherIsServed()
    {
        var customers = new TestCustomers();
        var secret = customers.Add("acme", "{name: web}, {name: db}");
        await using var server = await TestServer.StartAsync(options => options.Upstream.Auth.CustomerSource = customers);
        await ProblemsAreAsync(server); // the customer has never connected
        await using var web = await ConnectAsync("web");
        await ProblemsAreAsync(server, "acme-db acme 1"); // as after a restart of all servers
        await using var database = await ConnectAsync("db");
        await ProblemsAreAsync(server);

        await database.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await ProblemsAreAsync(server, "acme-db acme 1");

        await web.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await ProblemsAreAsync(server);
        Assert.Equal(["acme 1"], await server.SeriesAsync("pico_customer_offline"));

        async Task<TestAgent> ConnectAsync(string entry)
        {
            var agent = await TestAgent.ConnectAsync(server, new() { Id = entry, Name = entry, Software = "pico/1.0.0" }, token: secret);
            Assert.Null(await agent.RegisterAsync($"acme-{entry}"));
            return agent;
        }
    }

    [Fact(Timeout = 240_000)]
    public async Task CustomersService_ThatOnceRefusedAConnection_IsNoProblem_WhileAPooledOneServesItsRequests()
    {
        await using var scene = await ClientProxyScene.StartAsync();
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await scene.AddCustomerAsync("acme", address: $"http://{listener.LocalEndpoint}");
        using var client = new HttpClient { BaseAddress = new($"http://{scene.Server.Server.ProxyAddress}/") };
        client.DefaultRequestHeaders.Add("x-pico-endpoint", "acme-net");
        client.DefaultRequestHeaders.Authorization = new("Bearer", scene.Token("acme-net"));
        var first = GetAsync();
        using var pooled = await listener.AcceptTcpClientAsync(Stop);
        // The server sends the request once it has recorded this connection. If it did that after the refusal, the service would count as recovered.
        await pooled.GetStream().ReadExactlyAsync(new byte[1], Stop);
        var address = (IPEndPoint)listener.LocalEndpoint;
        listener.Stop();
        Assert.Equal(HttpStatusCode.BadGateway, await GetAsync());
        await ProblemsAreAsync(scene.Server, "acme-net acme 1");

        _ = AnswerAsync(pooled.GetStream());
        Assert.Equal(HttpStatusCode.OK, await first);
        // It listens again, but accepts nothing, so only the pooled connection can answer.
        using var again = new TcpListener(address);
        again.Start();

        await Eventually.TrueAsync(async () => await GetAsync() == HttpStatusCode.OK && await scene.Server.SeriesAsync(Problem) is []);

        async Task<HttpStatusCode> GetAsync()
        {
            using var response = await client.GetAsync("", Stop);
            return response.StatusCode;
        }

        static async Task AnswerAsync(Stream stream)
        {
            using var reader = new StreamReader(stream);
            while (await reader.ReadLineAsync(Stop) is { } line)
            {
                if (line.Length == 0)
                    await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"u8.ToArray(), Stop);
            }
        }
    }

    [Fact(Timeout = 240_000)]
    public async Task LastItem_OfAThousandClustersWithFourEach_HasItsOwnSeries()
    {
        await using var scene = new ClusterScene();
        string[] stores = [.. Enumerable.Range(1, 1000).Select(number => $"store-{number}")];
        foreach (var store in stores)
            scene.Clusters.Apply(store, ItemScene.SpecOf(Items, scene.KeyOf(store).Jwks));
        await scene.AddServersAsync(1);
        foreach (var store in stores)
        {
            var agent = await scene.ConnectAsync(store);
            foreach (var item in store == stores[^1] ? ["web", "kube", "cache"] : (string[])["web", "kube", "cache", "db"])
                Assert.Null(await agent.RegisterAsync($"{store}-{item}"));
        }

        await ScrapeAsync(scene.Server); // uses up the names of the other metrics
        var last = await scene.ConnectAsync(stores[^1]);
        Assert.Null(await last.RegisterAsync("store-1000-db"));
        await ProblemsAreAsync(scene.Server);
        await last.Tunnel.CloseAsync(TunnelError.None, "it stops");

        await ProblemsAreAsync(scene.Server, "store-1000-db store-1000 1");
        Assert.DoesNotContain(await scene.Server.SeriesAsync("pico_tcp_failures_total"), series => series.Contains("store-1000-db", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Series_OfAnItem_AllNameItsCluster_AndThoseOfOtherEndpointsDoNot()
    {
        await using var scene = await StartAsync(servers: 1, "endpoints: [{name: web, namespace: shop, public: true}]\nnamespaces: {shop: [catalog]}");
        await scene.ConnectAsync("store", "store-web", "catalog");
        using var client = new HttpClient();
        foreach (var endpoint in (string[])["store-web", "catalog"])
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{scene.Server.Server.ProxyAddress}/");
            request.Headers.Add("x-pico-endpoint", endpoint);
            (await client.SendAsync(request, Stop)).Dispose();
        }

        var page = "";
        await Eventually.TrueAsync(async () => Regex.Count(page = await ScrapeAsync(scene.Server), "(?m)^pico_request_duration_seconds_count") == 2);

        var lines = page.Split('\n').ToLookup(line => line.Contains("endpoint=\"store-web\"", StringComparison.Ordinal));
        Assert.Contains(lines[true], line => line.StartsWith("pico_tcp_cuts_total", StringComparison.Ordinal));
        Assert.All(lines[true], line => Assert.Contains(",workload_cluster=\"store\"", line, StringComparison.Ordinal));
        Assert.DoesNotContain(lines[false], line => Regex.IsMatch(line, "endpoint=.*workload_cluster="));
    }

    [Fact(Timeout = 120_000)]
    public async Task Series_OfACustomersEntry_NameItOnce_AndSoDoesTheLog()
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme");
        await (await scene.OpenAsync(ClientProxyCaller.Connect, "acme-net", scene.Token("acme-net"))).DisposeAsync();

        var lines = (await ScrapeAsync(scene.Server)).Split('\n').Where(line => line.Contains("endpoint=\"acme-net\"", StringComparison.Ordinal)).ToList();

        Assert.Contains(lines, line => line.StartsWith("pico_tcp_connections_total", StringComparison.Ordinal));
        Assert.All(lines, line => Assert.Equal(1, Regex.Count(line, "customer=\"acme\"")));
        await scene.Log.WaitForAsync("site: acme) connected from", ClientProxyScene.Patience);
    }

    [Fact]
    public async Task Events_OfAnAgent_NameItsWorkloadCluster()
    {
        await using var scene = await StartAsync(servers: 1);
        var agent = await scene.ConnectAsync("store");
        Assert.NotNull(await agent.RegisterAsync("forbidden"));
        await agent.Tunnel.CloseAsync(TunnelError.None, "it stops");

        foreach (var kind in (string[])["agentConnected", "agentRefused", "agentLeft"])
            await scene.Server.ShowsAsync("events --output wide", $"{kind} .*workload cluster store");
    }

    private static async Task<string> ScrapeAsync(TestServer server)
    {
        using var response = await server.AdminAsync("/metrics");
        return await response.Content.ReadAsStringAsync(Stop);
    }

    private static async Task ProblemsAreAsync(TestServer server, params string[] expected)
    {
        List<string> actual = [];
        await Record.ExceptionAsync(() => Eventually.TrueAsync(async () => (actual = await server.SeriesAsync(Problem)).SequenceEqual(expected)));
        Assert.Equal(expected, actual);
    }

    private static async Task RegisterFailingAsync(TestAgent agent, params string[] endpoints)
    {
        foreach (var (index, endpoint) in endpoints.Index())
        {
            var registration = new Registration
            {
                Id = (uint)index + 1,
                EndpointId = endpoint,
                Protocol = EndpointProtocol.Tcp,
                Reach = EndpointReach.OneService,
                IsUnreachable = true,
            };
            Assert.Null(await agent.Tunnel.RegisterAsync(registration, Stop));
        }
    }

    private static async Task<ClusterScene> StartAsync(int servers, string spec = Items)
    {
        var scene = new ClusterScene();
        scene.Clusters.Apply("store", ItemScene.SpecOf(spec, scene.KeyOf("store").Jwks));
        await scene.AddServersAsync(servers);
        return scene;
    }
}
