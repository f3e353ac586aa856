using Pico.Core.Endpoints;
using Pico.Model.Customers;
using Pico.Server.Hosting;
using Pico.Server.Proxy.Ports;
using Pico.Tests.Fixtures.Auth;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Fixtures.Server;

/// <summary>
/// Two customers whose records list <c>jobs/sync</c> and <c>jobs/other</c>: one with a TCP service, and one with a web service.
/// If the client's node relays, it has records of its own, so that either node can be late.
/// </summary>
internal sealed class AccessScene : IAsyncDisposable
{
    public const string Database = "acme-net", Web = "wiki-net";

    private const string Audience = "pico-clients.pico.pico";

    private static readonly string[] Customers = ["acme", "wiki"];

    private readonly Accounts _cluster = new("key-1");
    private TestCustomers? _atClientsNode;
    private Wiki _wiki = null!;

    public ClientProxyScene ClientProxy { get; private set; } = null!;

    /// <summary>The port of <see cref="Web"/> at the client's node. It asks for tokens.</summary>
    public int OwnPort { get; private set; }

    /// <summary>How many connections and requests have reached the customers' services.</summary>
    public int Served => ClientProxy.Served + _wiki.Requests.Count;

    public static async Task<AccessScene> StartAsync(bool isRelayed, Action<ServerOptions>? configure = null)
    {
        var scene = await StartWithoutCustomersAsync(isRelayed, configure);
        foreach (var name in Customers)
        {
            scene._atClientsNode?.Add(name, "{name: net}");
            await scene.ClientProxy.AddCustomerAsync(name, address: scene.AddressOf(name));
        }

        scene.Change(Listing("jobs/sync", "jobs/other"));
        await scene.UntilServedAsync("jobs/sync");
        return scene;
    }

    /// <summary>Starts only the nodes and the services.</summary>
    public static async Task<AccessScene> StartWithoutCustomersAsync(bool isRelayed, Action<ServerOptions>? configure = null)
    {
        var scene = new AccessScene { _atClientsNode = isRelayed ? new() : null, _wiki = await Wiki.StartAsync("wiki") };
        scene.ClientProxy = await ClientProxyScene.StartAsync(scene.Configure + configure, isRelayed);
        scene.OwnPort = (await scene.ClientProxy.Server.PortAsync(Web)).Port;
        return scene;
    }

    public static Func<Customer, Customer> Listing(params string[] clients) => record => record with { Clients = clients };

    public static Customer OnlyForOtherNetworks(Customer record)
    {
        Assert.True(EndpointPolicy.TryParse("access=192.0.2.0/24", out var policy, out _));
        return record with { Endpoints = [.. record.Endpoints.Select(entry => entry with { Policy = policy })] };
    }

    /// <summary>A token of a ServiceAccount, for an hour.</summary>
    public string Token(string account) => _cluster.Token(ClientProxy.Date.GetUtcNow(), account.Split('/')[0], Audience, account.Split('/')[1]);

    /// <summary>A token with which a pod of the servers' own cluster would register endpoints.</summary>
    public string AgentToken(string @namespace) => _cluster.Token(ClientProxy.Date.GetUtcNow(), @namespace);

    /// <summary>The service of <c>acme</c> or <c>wiki</c>, as an agent names it.</summary>
    public string AddressOf(string name) => name == "acme" ? $"tcp://{ClientProxy.Service}" : $"http://{_wiki.Address}";

    /// <summary>Changes both records, at the nodes that read the change.</summary>
    public void Change(Func<Customer, Customer> change, bool atTunnelsNode = true, bool atClientsNode = true)
    {
        foreach (var name in Customers)
        {
            if (atTunnelsNode)
                ClientProxy.Customers.Change(name, change);
            if (atClientsNode)
                _atClientsNode?.Change(name, change);
        }
    }

    /// <summary>True if a new connection by <paramref name="way"/> reaches the service.</summary>
    public async Task<bool> ServesAsync(string way, string token)
    {
        await using var client = new WayIn(this, way, token);
        return await client.TryConnectAsync() && await client.TryUseAsync();
    }

    /// <summary>Waits until <paramref name="account"/> reaches both customers.</summary>
    public Task UntilServedAsync(string account) => Eventually.TrueAsync(async () =>
        await ServesAsync(WayIn.ConnectTcp, Token(account)) && await ServesAsync(WayIn.Plain, Token(account)));

    /// <summary>Waits until the client's node refuses <paramref name="account"/> at both customers. It is not enough that it ends a connection.</summary>
    public Task UntilRefusedAsync(string account) => Eventually.TrueAsync(async () =>
    {
        await using var caller = await ClientProxy.DialAsync();
        await caller.SendAsync($"GET http://wiki.corp/ HTTP/1.1\r\nHost: wiki.corp\r\n{ClientProxyCaller.Basic(Web, Token(account))}\r\n");
        try
        {
            return await caller.ReadStatusAsync() != ClientProxyCaller.Open
                && await ClientProxy.AskAsync(ClientProxyCaller.Connect, Database, Token(account)) != ClientProxyCaller.Open;
        }
        catch (IOException)
        {
            return false;
        }
    });

    public async ValueTask DisposeAsync()
    {
        await ClientProxy.DisposeAsync();
        await _wiki.DisposeAsync();
    }

    private void Configure(ServerOptions options)
    {
        options.Proxy.ClientAudience = Audience;
        // A connection that rests must end for its access, and not because the test is slow.
        options.Proxy.RequestHeadTimeout = options.Proxy.KeepAliveTimeout = TimeSpan.FromHours(1);
        options.Proxy.Ports = [Port(Web) with { Protocol = PortProtocol.Http, Tokens = true }];
        options.Upstream.Platform = new(_ => Task.FromResult(_cluster.Jwks));
        options.Upstream.Issuers = [new() { Name = "cluster", HasPlatformKeys = true, IsLocal = true }];
        if (_atClientsNode is not null && options.NodeId == "node-1")
            options.Upstream.Auth.CustomerSource = _atClientsNode;
    }
}
