using System.Collections.Concurrent;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Pico.Agent;
using Pico.Agent.ClientPorts;
using Pico.Agent.Endpoints;
using Pico.Core.Customers;
using Pico.Model.Customers;
using Pico.Server.Admin.Api;
using Pico.Server.Admin.Status;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tunnel.Sessions;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Fixtures.Server;

/// <summary>
/// Three nodes with records of their own, and the customer acme with a real agent and a service that says "hello" and then echoes.
/// The agent comes to node 0 through a balancer, and forwarders through another.
/// </summary>
internal sealed class LegScene : IAsyncDisposable
{
    public const string Endpoint = "acme-db";

    /// <summary>The node that nobody uses at first.</summary>
    public const int Spare = 2;

    private const string Audience = "pico-clients.pico.pico";

    /// <summary>In place of the time-outs of a few seconds that would fail a connection on a busy machine.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly TempFolder _folder = new();
    private readonly TcpListener _service = new(IPAddress.Loopback, 0);
    private readonly Accounts _accounts = new("key-1");
    private readonly CancellationTokenSource _stop = new();
    private readonly List<(PortForwarder Forwarder, Task Running)> _forwarders = [];
    private readonly ConcurrentQueue<Socket> _accepted = new();
    private readonly List<ServerOptions> _options = [];
    private readonly List<TestCustomers> _records = [];
    private readonly List<RunningAgent> _agents = [];
    private string _settings = "";
    private string _entry = "";
    private Action<ServerOptions>? _configure;
    private int _ended;

    public TestCluster Nodes { get; private set; } = null!;

    public TcpRelay ForAgents { get; private set; } = null!;

    public TcpRelay ForClients { get; private set; } = null!;

    public HeldDate Date { get; } = new();

    public RecordingLogger Log { get; } = new();

    /// <summary>The customer's secret.</summary>
    public string Secret { get; } = CustomerSecret.Create();

    /// <summary>The agent that was started last.</summary>
    public PicoAgent Agent => _agents[^1].Agent;

    /// <summary>How many connections the service has accepted.</summary>
    public int Served => _accepted.Count;

    /// <summary>How many of them have ended.</summary>
    public int Ended => Volatile.Read(ref _ended);

    /// <summary>Starts it, with the clients at <paramref name="clientsNode"/>. <paramref name="settings"/> follow the agent's address.</summary>
    /// <remarks><paramref name="agentToken"/> gives the agent another credential than the customer's secret.</remarks>
    public static async Task<LegScene> StartAsync(
        int clientsNode, string entry = "{name: db}", string settings = "", Action<ServerOptions>? configure = null,
        Func<LegScene, string>? agentToken = null)
    {
        var scene = new LegScene { _entry = entry, _settings = settings, _configure = configure };
        scene._service.Start();
        scene.Nodes = await TestCluster.StartAsync(3, scene.Configure, scene.Log, scene.Date);
        scene.ForAgents = new(scene.Nodes[0].Server.UpstreamAddress);
        scene.ForClients = new(scene.Nodes[clientsNode].Server.ProxyAddress);
        scene.WriteSecret(agentToken?.Invoke(scene) ?? scene.Secret);
        scene.StartAgent(scene.ForAgents.Url);
        await scene.Nodes.KnowAsync(Endpoint, upstreams: 1);
        await scene.SkipProbeAsync();
        _ = scene.AcceptAsync();
        return scene;
    }

    /// <summary>Starts an agent of the customer, with a tunnel to each server. The first one is there from the start.</summary>
    public void StartAgent(Uri server, params Uri[] others)
    {
        var endpoints = EndpointSpecParser.Parse([$"{Endpoint}/tcp://{_service.LocalEndpoint}{_settings}"], []);
        Uri[] servers = [server, .. others];
        var agent = new AgentOptions { Endpoints = endpoints, Servers = [.. servers], Connections = servers.Length, TokenFile = _folder.File("secret") };
        (agent.GracePeriod, agent.ServiceConnectTimeout) = (TimeSpan.Zero, Patience);
        _agents.Add(new(agent, Log));
    }

    /// <summary>Stops the first agent in order.</summary>
    public Task StopAgentAsync() => _agents[0].StopAsync();

    /// <summary>Replaces what the agents' file has.</summary>
    public void WriteSecret(string secret) => File.Move(_folder.Write("secret.new", secret), _folder.File("secret"), overwrite: true);

    /// <summary>Gives the agent a secret that only the spare node knows yet. So its tunnel to node 0 cannot adopt that, and is to be replaced.</summary>
    public async Task WriteUnadoptedSecretAsync(string secret)
    {
        var session = Assert.Single(Agent.Tunnels.Sessions);
        Change(Add, Spare);
        ForAgents.Target = Nodes[Spare].Server.UpstreamAddress;
        WriteSecret(secret);
        await Eventually.TrueAsync(() => session.Credential.NotRenewed.IsCompleted);
        Change(Add, 0);

        Customer Add(Customer record) => record with { Credentials = [.. record.Credentials, new(CustomerSecret.Hash(secret))] };
    }

    /// <summary>Replaces the token in the file of the forwarder at <paramref name="port"/>.</summary>
    public void WriteToken(int port, string token)
    {
        var written = _folder.Write("token.new", token);
        File.SetLastWriteTimeUtc(written, File.GetLastWriteTimeUtc(written).AddMinutes(-1)); // Pico would wait for a fresh file to come to rest
        File.Move(written, _folder.File($"token-{IndexOf(port)}"), overwrite: true);
    }

    /// <summary>The sessions of the forwarder at <paramref name="port"/>.</summary>
    public SessionKeeper SessionsOf(int port) => _forwarders[IndexOf(port)].Forwarder.Sessions;

    /// <summary>Gives a node the records, keys and logs of this scene.</summary>
    public void Configure(ServerOptions options)
    {
        var records = new TestCustomers();
        records.Set("acme", $"credentials: [{{sha256: {CustomerSecret.Hash(Secret)}}}]\nendpoints: [{_entry}]");
        records.Change("acme", record => record with { Clients = ["jobs/sync", "jobs/other"] });
        _records.Add(records);
        _options.Add(options);
        options.Upstream.Auth.CustomerSource = records;
        (options.Proxy.Auth.PublicKey, options.Proxy.Auth.RevokedFile) = (TokenMint.Es256Key, _folder.Write($"{options.NodeId}.revoked", ""));
        (options.Proxy.AccessLog.IsEnabled, options.Proxy.AccessLog.Output) = (true, _folder.Write($"{options.NodeId}.log", ""));
        (options.Proxy.ClientAudience, options.Proxy.ConnectTimeout, options.GracePeriod) = (Audience, Patience, TimeSpan.FromMinutes(2));
        options.Upstream.Platform = new(_ => Task.FromResult(_accounts.Jwks));
        options.Upstream.Issuers = [new() { Name = "cluster", HasPlatformKeys = true, IsLocal = true }];
        _configure?.Invoke(options);
    }

    /// <summary>A token of the ServiceAccount <c>jobs/</c><paramref name="name"/>.</summary>
    public string Account(string name = "sync") => _accounts.Token(Date.GetUtcNow(), "jobs", Audience, name);

    /// <summary>A token with which a pod of the servers' own cluster would register endpoints.</summary>
    public string PodToken(string @namespace) => _accounts.Token(Date.GetUtcNow(), @namespace);

    /// <summary>A JWT. <paramref name="claims"/> are further members of its claim <c>pico</c>, each behind a comma.</summary>
    public string Jwt(string subject = "ann", string id = "first", string endpoint = Endpoint, string claims = "", int hours = 1)
    {
        var expires = Date.GetUtcNow().AddHours(hours).ToUnixTimeSeconds();
        var payload = $$"""{"sub":"{{subject}}","jti":"{{id}}","exp":{{expires}},"pico":{"endpoints":["{{endpoint}}"]{{claims}} } }""";
        var credentials = new SigningCredentials(TokenMint.SigningKey("ES256"), "ES256") { CryptoProviderFactory = new() { CacheSignatureProviders = false } };
        return new JsonWebTokenHandler { SetDefaultTimesOnTokenCreation = false }.CreateToken(payload, credentials);
    }

    /// <summary>Changes the record at <paramref name="nodes"/>; at all if none is named.</summary>
    public void Change(Func<Customer, Customer?> change, params int[] nodes)
    {
        foreach (var node in nodes.Length > 0 ? nodes : [0, 1, Spare])
            _records[node].Change("acme", change);
    }

    /// <summary>Adds another customer at the spare node, and gives its secret.</summary>
    public string AddCustomer(string name) => _records[Spare].Add(name, "{name: db}");

    /// <summary>Revokes a client's token at all nodes.</summary>
    public void Revoke(string name) => _options.ForEach(options => options.Proxy.Auth.RevokedFeed.Set(name));

    /// <summary>Starts a real forwarder, and gives its port.</summary>
    public int Forward(string token, bool isSidecar = false)
    {
        var options = new PortForwarderOptions { EndpointId = Endpoint, Server = ForClients.Url, GracePeriod = TimeSpan.Zero };
        (options.TokenFile, options.ServerConnectTimeout) = (_folder.Write($"token-{_forwarders.Count}", token), Patience);
        if (isSidecar)
            options.ProbeAddress = "127.0.0.1:0";
        var forwarder = new PortForwarder(options, Log, PacedClock.Shared);
        _forwarders.Add((forwarder, forwarder.RunAsync(_stop.Token)));
        return forwarder.LocalAddress.Port;
    }

    /// <summary>Opens a connection through the forwarder at <paramref name="port"/>, and uses it once.</summary>
    public static async Task<NetworkStream> OpenAsync(int port)
    {
        var client = await ConnectAsync(port);
        await client.ExpectAsync("hello");
        await client.EchoAsync();
        return client;
    }

    /// <summary>Sends those who would come to <paramref name="node"/> to the spare one, and gives their balancers.</summary>
    public TcpRelay[] TakeOut(int node)
    {
        var (server, spare) = (Nodes[node].Server, Nodes[Spare].Server);
        var (hasAgents, hasClients) = (server.UpstreamAddress.Equals(ForAgents.Target), server.ProxyAddress.Equals(ForClients.Target));
        ForAgents.Target = hasAgents ? spare.UpstreamAddress : ForAgents.Target;
        ForClients.Target = hasClients ? spare.ProxyAddress : ForClients.Target;
        return [.. new[] { hasAgents ? ForAgents : null, hasClients ? ForClients : null }.OfType<TcpRelay>()];
    }

    /// <summary>Stops <paramref name="node"/> in order.</summary>
    public Task DrainAsync(int node)
    {
        TakeOut(node);
        return Nodes[node].Server.StopAsync(Stop);
    }

    /// <summary>Ends <paramref name="node"/> without a word to its forwarders and agents.</summary>
    public async Task LoseAsync(int node)
    {
        var balancers = TakeOut(node);
        Array.ForEach(balancers, balancer => balancer.Hold());
        await Nodes[node].KillAsync();
        Array.ForEach(balancers, balancer => balancer.Cut());
    }

    /// <summary>The service takes no further connections. Those that it has stay.</summary>
    public void StopListening() => _service.Stop();

    /// <summary>The service resets the first <paramref name="count"/> connections that it has accepted.</summary>
    public void ResetAtService(int count)
    {
        foreach (var socket in _accepted.Take(count))
            socket.Close(timeout: 0);
    }

    /// <summary>The connections of all nodes, as <paramref name="node"/> lists them.</summary>
    public async Task<IReadOnlyList<ConnectionStatus>> ConnectionsAsync(int node)
    {
        using var response = await Nodes[node].AdminAsync("/status/connections?scope=cluster");
        return JsonSerializer.Deserialize(await response.Content.ReadAsStringAsync(Stop), StatusJson.Default.StatusPageConnectionStatus)!.Items;
    }

    /// <summary>Waits for the first line in the access log of <paramref name="node"/>, and gives its session and error.</summary>
    public async Task<(string? Session, string? Error)> FirstLineAsync(int node)
    {
        var text = "";
        await Eventually.TrueAsync(() => (text = File.ReadAllText(_folder.File($"node-{node}.log"))).Contains('\n', StringComparison.Ordinal));
        var line = JsonElement.Parse(text.Split('\n')[0]);
        return (Field("session"), Field("error"));

        string? Field(string name) => line.TryGetProperty(name, out var value) ? value.GetString() : null;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        foreach (var (forwarder, running) in _forwarders)
        {
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // it fails if its token was withdrawn
            await forwarder.DisposeAsync();
        }

        foreach (var agent in _agents)
        {
            await agent.StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await agent.Agent.DisposeAsync();
        }

        await Nodes.DisposeAsync();
        foreach (var owned in (IDisposable[])[ForAgents, ForClients, _service, _stop, Log, _folder])
            owned.Dispose();
    }

    private int IndexOf(int port) => _forwarders.FindIndex(known => known.Forwarder.LocalAddress.Port == port);

    private async Task EchoAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        try
        {
            await stream.WriteAsync("hello"u8.ToArray());
            await stream.CopyToAsync(stream, bufferSize: 4096);
        }
        finally
        {
            Interlocked.Increment(ref _ended);
        }
    }

    /// <summary>A timer of the kernel hides the agent's first probe for only 200 ms. The service must not count a probe that took longer.</summary>
    private async Task SkipProbeAsync()
    {
        await Eventually.TrueAsync(() => !IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpConnections().Any(IsProbe));
        while (_service.Pending())
            (await _service.AcceptSocketAsync(Stop)).Dispose();

        bool IsProbe(TcpConnectionInformation connection) =>
            connection.State is TcpState.SynSent or TcpState.Established && connection.RemoteEndPoint.Equals(_service.LocalEndpoint);
    }

    // It ends with an exception when the listener stops.
    private async Task AcceptAsync()
    {
        while (true)
        {
            var socket = await _service.AcceptSocketAsync();
            _accepted.Enqueue(socket);
            _ = EchoAsync(socket);
        }
    }
}
