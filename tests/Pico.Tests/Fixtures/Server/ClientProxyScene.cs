using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Fixtures.Server;

/// <summary>A node whose client proxy is open, with customers, real agents, and a service that says "hello" and then echoes.</summary>
internal sealed class ClientProxyScene : IAsyncDisposable
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly TempFolder _folder = new();
    private readonly TcpListener _service = new(IPAddress.Loopback, 0);
    private readonly List<RunningAgent> _agents = [];
    private readonly Dictionary<string, string> _secrets = [];
    private TestCluster? _cluster;
    private int _served;

    private ClientProxyScene()
    {
    }

    public TestServer Server { get; private set; } = null!;

    /// <summary>The node that agents connect to. It is <see cref="Server"/>, unless that relays.</summary>
    public TestServer TunnelNode => _cluster?[0] ?? Server;

    /// <summary>The options of <see cref="Server"/>.</summary>
    public ServerOptions Options { get; private set; } = null!;

    public TestCustomers Customers { get; } = new();

    public RecordingLogger Log { get; } = new();

    public HeldDate Date { get; } = new();

    /// <summary>The service's address, which agents allow.</summary>
    public string Service => _service.LocalEndpoint.ToString()!;

    /// <summary>How many connections the service has accepted.</summary>
    public int Served => Volatile.Read(ref _served);

    public static async Task<ClientProxyScene> StartAsync(Action<ServerOptions>? configure = null, bool isRelayed = false)
    {
        var scene = new ClientProxyScene();
        scene._service.Start();
        _ = scene.AcceptAsync();
        scene._cluster = isRelayed ? await TestCluster.StartAsync(2, Configure, scene.Log, scene.Date) : null;
        scene.Server = scene._cluster?[1] ?? await TestServer.StartAsync(Configure, scene.Log, scene.Date);
        return scene;

        void Configure(ServerOptions options)
        {
            scene.Options = options;
            options.Upstream.Auth.CustomerSource = scene.Customers;
            (options.Proxy.Auth.PublicKey, options.Proxy.Auth.RevokedFile) = (TokenMint.Es256Key, scene._folder.Write("revoked", ""));
            (options.Proxy.AccessLog.IsEnabled, options.Proxy.AccessLog.Output) = (true, scene._folder.File(options.NodeId == "node-0" ? "relay.log" : "access.log"));
            options.Proxy.RestartWait = TimeSpan.Zero;
            configure?.Invoke(options);
        }
    }

    /// <summary>Adds a customer with the <paramref name="entry"/> <c>net</c>. Its agent has <paramref name="address"/> for it, by default a proxy.</summary>
    public async Task AddCustomerAsync(string name, string entry = "{name: net}", string? address = null, string[]? clients = null)
    {
        _secrets[name] = Customers.Add(name, entry);
        if (clients is not null)
            Customers.Change(name, record => record with { Clients = clients });
        await StartAgentAsync(name, address);
    }

    /// <summary>Starts an agent of the existing customer <paramref name="name"/>, or one for the same ID with another <paramref name="token"/>.</summary>
    public async Task StartAgentAsync(string name, string? address = null, string? token = null)
    {
        _agents.Add(new(new AgentOptions
        {
            Endpoints = EndpointSpecParser.Parse([$"{name}-net/{address ?? $"proxy://?allow={Service}"}"], []),
            Servers = [new($"ws://{TunnelNode.Server.UpstreamAddress}")],
            Connections = 1,
            Token = token ?? _secrets[name],
            ConnectionLog = _folder.File($"{name}.log"),
            GracePeriod = TimeSpan.FromSeconds(1),
        }));
        await Server.StatusAsync(status => status.Endpoints.Any(endpoint => endpoint.Id == $"{name}-net"));
    }

    /// <summary>Stops all agents, and waits until <see cref="Server"/> has only the <paramref name="remaining"/> upstreams of others.</summary>
    public async Task StopAgentsAsync(int remaining = 0)
    {
        foreach (var agent in _agents)
            await agent.DisposeAsync();
        _agents.Clear();
        await Server.StatusAsync(status => status.Endpoints.Sum(endpoint => endpoint.Upstreams.Sum(upstream => upstream.Count)) == remaining);
    }

    /// <summary>A token for an hour that fits a SOCKS5 password. Without <paramref name="endpoint"/> it has no claim for endpoints.</summary>
    public string Token(string? endpoint, string subject = "ann", bool cutOff = false, int? maxStreams = null, int? rateLimit = null, int seconds = 3600)
    {
        var pico = new Dictionary<string, object>();
        if (endpoint is not null)
            pico["endpoints"] = new[] { endpoint };
        if (cutOff)
            pico["cutOff"] = true;
        if (maxStreams is not null)
            pico["maxStreams"] = maxStreams;
        if (rateLimit is not null)
            pico["rateLimit"] = rateLimit;
        var payload = JsonSerializer.Serialize(new { sub = subject, exp = Date.GetUtcNow().AddSeconds(seconds).ToUnixTimeSeconds(), pico });
        var credentials = new SigningCredentials(TokenMint.SigningKey("ES256"), "ES256") { CryptoProviderFactory = new() { CacheSignatureProviders = false } };
        return new JsonWebTokenHandler { SetDefaultTimesOnTokenCreation = false }.CreateToken(payload, credentials);
    }

    /// <summary>A new connection to the proxy port.</summary>
    public async Task<ClientProxyCaller> DialAsync() => new(await ConnectAsync(Server.Server.ProxyAddress.Port));

    /// <summary>
    /// Asks for <paramref name="target"/>, by default the service, and gives the answer in the words of <see cref="ClientProxyCaller.AskAsync"/>.
    /// </summary>
    public async Task<string> AskAsync(string protocol, string user, string password, string? target = null)
    {
        await using var caller = await DialAsync();
        return await caller.AskAsync(protocol, user, password, target ?? Service);
    }

    /// <summary>Opens a connection to the service, and reads its greeting.</summary>
    public async Task<Stream> OpenAsync(string protocol, string user, string password)
    {
        var caller = await DialAsync();
        var answer = await caller.AskAsync(protocol, user, password, Service);
        Assert.True(answer == ClientProxyCaller.Open, $"The door answered {answer}.\n{Log}");
        await caller.Stream.ExpectAsync("hello");
        return caller.Stream;
    }

    /// <summary>Waits until the access log, or the connection log of the customer <paramref name="name"/>, has so many lines.</summary>
    public async Task<string[]> LinesAsync(int count, string name = "access")
    {
        var (file, lines) = (_folder.File($"{name}.log"), Array.Empty<string>());
        await Eventually.TrueAsync(() => File.Exists(file) && (lines = File.ReadAllText(file).Split('\n')[..^1]).Length >= count);
        return lines;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var agent in _agents)
            await agent.DisposeAsync();
        await (_cluster?.DisposeAsync() ?? Server.DisposeAsync());
        _service.Dispose();
        Log.Dispose();
        _folder.Dispose();
    }

    private static async Task EchoAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        await stream.WriteAsync(Encoding.ASCII.GetBytes("hello"));
        await stream.CopyToAsync(stream);
    }

    // It ends with an exception when the listener is disposed.
    private async Task AcceptAsync()
    {
        while (true)
        {
            var socket = await _service.AcceptSocketAsync();
            Interlocked.Increment(ref _served);
            _ = EchoAsync(socket);
        }
    }
}
