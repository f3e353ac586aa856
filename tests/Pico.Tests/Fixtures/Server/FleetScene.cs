using System.Net;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Logging;
using Pico.Core.Customers;
using Pico.Model.Catalog;
using Pico.Model.Customers;
using Pico.Server.Admin.Customers;
using Pico.Server.Admin.Status;
using Pico.Server.Hosting;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Fixtures.Server;

/// <summary>Two real nodes with the customers acme, bolt and cora. Each may register a public <c>web</c> and a private <c>db</c>.</summary>
internal sealed class FleetScene : ICustomerSource, IAsyncDisposable
{
    private readonly Dictionary<string, string> _secrets = ((string[])["acme", "bolt", "cora"]).ToDictionary(name => name, _ => CustomerSecret.Create());
    private readonly List<Action<IReadOnlyCollection<Customer>>> _nodes = [];
    private readonly List<TestAgent> _agents = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private List<Customer> _records;
    private string _key = "";

    private FleetScene() => _records = [.. _secrets.Select(customer => RecordOf(customer.Key, customer.Value))];

    public TestCluster Cluster { get; private set; } = null!;

    public IEnumerable<string> Secrets => _secrets.Values;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static async Task<FleetScene> StartAsync(Action<ServerOptions>? configure = null, ILoggerFactory? loggers = null, TimeProvider? time = null)
    {
        var scene = new FleetScene();
        scene.Cluster = await TestCluster.StartAsync(2, options =>
        {
            scene._key = options.Cluster.Key;
            options.Upstream.Auth.CustomerSource = scene;
            options.Proxy.RestartWait = TimeSpan.Zero;
            configure?.Invoke(options);
        }, loggers, time);
        return scene;
    }

    public Task RunAsync(Action<IReadOnlyCollection<Customer>> apply, CancellationToken stop)
    {
        _nodes.Add(apply);
        apply(_records);
        return Task.CompletedTask;
    }

    /// <summary>Starts one more node, which the caller owns, and does not wait until it has joined.</summary>
    public Task<TestServer> LaunchNodeAsync() => TestServer.LaunchAsync(options =>
    {
        (options.NodeId, options.Upstream.Auth.CustomerSource) = ("newcomer", this);
        (options.Cluster.BindAddress, options.Cluster.Join, options.Cluster.Key) = ("127.0.0.1:0", [$"{Cluster[0].Server.ClusterAddress}"], _key);
    });

    /// <summary>Changes a record at all nodes but <paramref name="lateNode"/>; null deletes it.</summary>
    public void Change(string name, Func<Customer, Customer?> change, int? lateNode = null)
    {
        _records = [.. _records.Select(record => record.Name == name ? change(record) : record).OfType<Customer>()];
        foreach (var apply in _nodes.Where((_, node) => node != lateNode))
            apply(_records);
    }

    /// <summary>Gives a deleted customer a new record with another secret. Its agent keeps the old secret.</summary>
    public void InviteAgain(string name)
    {
        _records = [.. _records, RecordOf(name, CustomerSecret.Create())];
        _nodes.ForEach(apply => apply(_records));
    }

    /// <summary>Connects the customer's agent to a node, and registers the entries of these names.</summary>
    public async Task<TestAgent> ConnectAsync(int node, string customer, params string[] entries)
    {
        var hello = new TunnelHello { Id = $"{customer}-id", Name = $"{customer}-host", Software = "pico-agent/1.2.3" };
        var agent = await TestAgent.ConnectAsync(
            Cluster[node], hello, serve: TestService.Answering(customer), token: _secrets[customer]);
        _agents.Add(agent);
        foreach (var entry in entries)
            Assert.Null(await agent.RegisterAsync($"{customer}-{entry}", entry == "web" ? EndpointProtocol.Http : EndpointProtocol.Tcp));
        return agent;
    }

    /// <summary>Connects acme and bolt to the second node, and then ends bolt's agent. Nobody has seen cora.</summary>
    public async Task LoseBoltAsync()
    {
        await ConnectAsync(1, "acme", "web", "db");
        var bolt = await ConnectAsync(1, "bolt", "web", "db");
        await CustomerAsync("bolt", customer => customer.State == "connected");
        await bolt.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await CustomerAsync("bolt", customer => customer is { State: "offline", LastSeen: not null, Agents: [] });
        await GetAsync("/status/endpoints/bolt-web?scope=cluster", StatusJson.Default.EndpointStatus, e => e.Reason == "The agent closed its connection.");
    }

    /// <summary>Asks the first node until it answers as wanted; fails after half a minute.</summary>
    public async Task<T> GetAsync<T>(string path, JsonTypeInfo<T> type, Predicate<T>? wanted = null)
    {
        T answer = default!;
        await Eventually.TrueAsync(async () =>
        {
            using var response = await Cluster[0].AdminAsync(path);
            if (!response.IsSuccessStatusCode)
                return false;
            answer = (await response.Content.ReadFromJsonAsync(type, Cancel))!;
            return wanted?.Invoke(answer) ?? true;
        });
        return answer;
    }

    public async Task<CustomerStatus> CustomerAsync(string name, Predicate<CustomerStatus> wanted) =>
        (await GetAsync($"/status/customers?customer={name}", StatusJson.Default.StatusPageCustomerStatus, page => wanted(page.Items.Single()))).Items[0];

    public async Task<string> TextAsync(string path, int node = 0) => await _http.GetStringAsync($"http://{Cluster[node].Server.AdminAddress}{path}", Cancel);

    /// <summary>Sends a request to a node's proxy port.</summary>
    public async Task<HttpStatusCode> RequestAsync(int node, string endpoint, Version? version = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{Cluster[node].Server.ProxyAddress}/")
        {
            Headers = { { "x-pico-endpoint", endpoint } },
            Version = version ?? HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        using var response = await _http.SendAsync(request, Cancel);
        return response.StatusCode;
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        foreach (var agent in _agents)
            await agent.DisposeAsync();
        await Cluster.DisposeAsync();
    }

    private static Customer RecordOf(string name, string secret) => new(
        name,
        [new CustomerCredential(CustomerSecret.Hash(secret))],
        [new CustomerEndpoint("web", $"{name}-web") { Protocol = "HTTP", IsPublic = true }, new CustomerEndpoint("db", $"{name}-db") { Protocol = "TCP" }],
        IsSuspended: false);
}
