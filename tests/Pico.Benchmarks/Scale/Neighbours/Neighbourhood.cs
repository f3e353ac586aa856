using System.Net;
using System.Security.Cryptography;
using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Scale.Fleet;
using Pico.Benchmarks.Scale.Processes;
using Pico.Core.Customers;

namespace Pico.Benchmarks.Scale.Neighbours;

/// <summary>
/// Three servers with the chart's memory, two well-behaved customers, and the customer <c>bad</c>, whose services hang.
/// Each agent has one tunnel. The first server has those of <c>bad</c> and of one neighbour, so the others relay.
/// </summary>
internal sealed class Neighbourhood(ScaleContext context) : IAsyncDisposable
{
    /// <summary>The customer that misbehaves.</summary>
    public const string Bad = "bad";

    private const int ServerCount = 3;

    private static readonly TimeSpan TimeToConnect = TimeSpan.FromSeconds(5);

    private readonly DisposableStack _parts = new();
    private readonly Dictionary<string, string> _secrets = Good.Append(Bad).ToDictionary(name => name, _ => CustomerSecret.Create());
    private readonly Dictionary<(int Server, string Customer), int> _databasePorts = [];
    private readonly Dictionary<string, BackgroundProcess> _agents = []; // each customer's first
    private string _web = "";
    private string _database = "";

    /// <summary>The well-behaved customers.</summary>
    public static IReadOnlyList<string> Good { get; } = ["near", "far"];

    /// <summary>The names of each customer's HTTP endpoints.</summary>
    public static IReadOnlyList<string> WebNames { get; } = ["web", "web2", "web3", "web4", "web5"];

    public ScaleContext Context => context;

    public List<PicoNode> Servers { get; } = [];

    /// <summary>Starts the servers with further <paramref name="options"/>, and one agent for each customer.</summary>
    public async Task StartAsync(string[] options, CancellationToken cancellationToken)
    {
        var ports = NodePorts.Take((2 * ServerCount) + 1);
        (_web, _database) = ($"127.0.0.1:{ports[^1].Proxy}", $"127.0.0.1:{ports[^1].Admin}");
        _parts.Add(EchoVerb.Start(ports[^1].Proxy));
        _parts.Add(DatabaseService.Start(ports[^1].Admin));
        string[] common =
        [
            .. options, "--upstream.auth.customers-file", WriteRecords(), "--cluster.key", Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)),
            "--cluster.join", string.Join(',', ports[..ServerCount].Select(own => $"127.0.0.1:{own.Gossip}")),
        ];
        var limited = context with { NodeEnvironment = ContainerMemory.LimitTo(ContainerMemory.OfServer) };
        for (var i = 0; i < ServerCount; i++)
        {
            var spare = ports[ServerCount + i];
            foreach (var (customer, port) in _secrets.Keys.Zip([spare.Proxy, spare.Upstream, spare.Admin]))
                _databasePorts[(i, customer)] = port;
            var own = string.Join(',', _secrets.Keys.Select(customer => $"{customer}-db={DatabaseAt(i, customer)}?protocol=tcp"));
            string[] all = [.. common, "--cluster.bind-addr", $"127.0.0.1:{ports[i].Gossip}", "--proxy.ports", own];
            Servers.Add(_parts.Add(await PicoNode.StartAsync($"node-{i + 1}", limited, ports[i], all, cancellationToken)));
        }

        foreach (var customer in _secrets.Keys)
            _agents[customer] = StartAgent(customer, server: customer == Good[1] ? 1 : 0);
        foreach (var server in Servers)
            await server.WaitForMetricAsync("pico_endpoints", _secrets.Count * (WebNames.Count + 1), BackgroundProcess.StartPatience, cancellationToken);
    }

    /// <summary>Where a server takes HTTP requests.</summary>
    public IPEndPoint ProxyAt(int server) => new(IPAddress.Loopback, Servers[server].Ports.Proxy);

    /// <summary>Where a server takes connections to a customer's database.</summary>
    public IPEndPoint DatabaseAt(int server, string customer) => new(IPAddress.Loopback, _databasePorts[(server, customer)]);

    /// <summary>Starts one more agent of <paramref name="customer"/>, with one tunnel to that <paramref name="server"/>.</summary>
    public BackgroundProcess StartAgent(string customer, int server)
    {
        // The database hangs on a PUT request.
        var endpoints = WebNames.Select(name => $"{customer}-{name}/{(customer == Bad ? _database : _web)}").Append($"{customer}-db/tcp://{_database}");
        string[] command =
        [
            context.Pico.Agent, "agent", "--server", Servers[server].TunnelUrl, "--connections", "1", "--endpoints", string.Join(',', endpoints),
            "--server-tls.ca-file", context.Workspace.Credentials.Certificate, "--token", _secrets[customer], "--http-proxy", "none", "--grace-period", "1s",
        ];
        return _parts.Add(BackgroundProcess.StartDaemon(customer, command));
    }

    /// <summary>Replaces a customer's agent with one at another <paramref name="server"/>, as a rollout does that waits only for a while.</summary>
    public async Task MoveAgentAsync(string customer, int server, CancellationToken cancellationToken)
    {
        StartAgent(customer, server);
        await Task.Delay(TimeToConnect, context.Time, cancellationToken);
        await _agents[customer].StopAsync(cancellationToken);
    }

    public ValueTask DisposeAsync() => _parts.DisposeAsync();

    private string WriteRecords()
    {
        var path = Path.Combine(context.Workspace.Credentials.Folder, "neighbours.yaml");
        var entries = string.Join(", ", WebNames.Append("db").Select(name => $"{{name: {name}, public: true}}"));
        File.WriteAllLines(path, _secrets.Select(customer => $$"""
            ---
            apiVersion: pico.dev/v1alpha1
            kind: PicoCustomer
            metadata: {name: {{customer.Key}} }
            spec: {credentials: [{sha256: '{{CustomerSecret.Hash(customer.Value)}}'}], endpoints: [{{entries}}]}
            """));
        return path;
    }
}
