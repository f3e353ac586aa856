using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.IntegrationTests.Page;

/// <summary>Server processes with a customers file, and the customers' real agents in this process.</summary>
internal sealed class Fleet : IAsyncDisposable
{
    private static readonly string[] Firsts = ["acme", "alder", "birch", "bolt", "cedar", "delta", "ember", "fjord", "globex", "harbor"];
    private static readonly string[] Seconds = ["bank", "clinic", "energy", "foods", "freight", "labs", "media", "motors", "retail", "steel"];

    private readonly TempFolder _folder = new();
    private readonly Dictionary<string, string> _secrets;
    private readonly Dictionary<string, (PicoAgent Agent, CancellationTokenSource Stop, Task Running)> _agents = [];
    private readonly List<TcpRelay> _relays = [];
    private WebService? _service;

    private Fleet(int records) => _secrets = Enumerable.Range(0, records).ToDictionary(NameOf, _ => CustomerSecret.Create());

    public List<ServerProcess> Nodes { get; } = [];

    /// <summary>Agents connect through relays, whose PROXY protocol headers give each of up to ten customers a documentation address.</summary>
    private bool HasPublicAddresses { get; init; }

    /// <summary>The name of a customer, by its number.</summary>
    public static string NameOf(int i) => $"{Firsts[i % 10]}-{Seconds[(i + (i / 10)) % 10]}{(i < 100 ? "" : $"-{(i / 100) + 1}")}";

    /// <summary>Starts the nodes, and the agents of the first <paramref name="agents"/> customers.</summary>
    public static async Task<Fleet> StartAsync(int nodes, int records, int agents, bool hasPublicAddresses = false)
    {
        var fleet = new Fleet(records) { HasPublicAddresses = hasPublicAddresses };
        try
        {
            await fleet.StartAsync(nodes, agents);
            return fleet;
        }
        catch
        {
            await fleet.DisposeAsync();
            throw;
        }
    }

    /// <summary>Stops a customer's agent, as its administrator would.</summary>
    public async Task StopAsync(string customer)
    {
        _agents.Remove(customer, out var running);
        await running.Stop.CancelAsync();
        await running.Running;
        await running.Agent.DisposeAsync();
        running.Stop.Dispose();
    }

    /// <summary>Starts a customer's agent as a process, which the caller owns, with tunnels to one node only.</summary>
    public Task<AgentProcess> LaunchAsync(string customer, int node, string name) => AgentProcess.StartAsync(
        Nodes[node].Upstream, $"{customer}-web/{_service!.Port},{customer}-db/tcp://127.0.0.1:{_service.Port}", "--token", _secrets[customer], "--name", name);

    /// <summary>Connects a customer by an agent of an older version. The caller owns its tunnel.</summary>
    public Task<TunnelConnection> ConnectOlderAsync(string customer) => OlderAgent.ConnectAsync(
        Nodes[0].Upstream, _secrets[customer], ($"{customer}-web", EndpointProtocol.Http), ($"{customer}-db", EndpointProtocol.Tcp));

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes)
            await node.DisposeAsync();
        await Task.WhenAll(_agents.Keys.ToList().Select(StopAsync));
        foreach (var relay in _relays)
            await relay.DisposeAsync();
        if (_service is not null)
            await _service.DisposeAsync();
        _folder.Dispose();
    }

    private static string Document(KeyValuePair<string, string> customer) => $$"""
        apiVersion: pico.dev/v1alpha1
        kind: PicoCustomer
        metadata: {name: {{customer.Key}}, labels: {group: {{customer.Key.Split('-')[0]}} } }
        spec:
          credentials: [{sha256: "{{CustomerSecret.Hash(customer.Value)}}"}]
          endpoints: [{name: db, protocol: TCP}, {name: web, protocol: HTTP, public: true}]

        """;

    private async Task StartAsync(int nodes, int agents)
    {
        _service = await WebService.StartAsync(app => app.MapGet("/", (int? size) => size is { } count ? new string('x', count) : "fine"));
        var file = _folder.Write("customers.yaml", string.Join("---\n", _secrets.Select(Document)));
        var (first, key) = (Ports.Free(), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        string[] trust = HasPublicAddresses ? ["--upstream.proxy-protocol", "--upstream.trusted-proxies", "127.0.0.1"] : [];
        for (var i = 0; i < nodes; i++)
        {
            string[] options = [.. StatusPageTests.Options($"pico-{i}", i == 0 ? first : Ports.Free(), first), .. trust];
            Nodes.Add(await ServerProcess.StartAsync([.. options, "--cluster.key", key, "--upstream.auth.customers-file", file, "--proxy.restart-wait", "0"]));
        }

        foreach (var batch in Enumerable.Range(0, agents).Chunk(20))
            await Task.WhenAll(batch.Select(Connect)).WaitAsync(BackgroundProcess.StartPatience, TestContext.Current.CancellationToken);
    }

    private Task Connect(int number)
    {
        var name = NameOf(number);
        var web = new EndpointSpec { Id = $"{name}-web", Target = new ServiceTarget("127.0.0.1", _service!.Port) };
        var options = new AgentOptions
        {
            Name = $"gateway.{name}.internal",
            Token = _secrets[name],
            Servers = [Route(number, Nodes[number % Nodes.Count].Upstream), Route(number, Nodes[(number + 1) % Nodes.Count].Upstream)],
            Endpoints = [web, web with { Id = $"{name}-db", Protocol = EndpointProtocol.Tcp }],
            GracePeriod = TimeSpan.FromSeconds(1),
        };
        var (agent, stop) = (new PicoAgent(options, NullLoggerFactory.Instance, TimeProvider.System), new CancellationTokenSource());
        _agents[name] = (agent, stop, agent.RunAsync(stop.Token));
        return agent.WhenReady;
    }

    private Uri Route(int customer, Uri upstream)
    {
        if (!HasPublicAddresses)
            return upstream;
        var header = $"PROXY TCP4 203.0.113.{17 + (23 * customer)} 127.0.0.1 {49152 + _relays.Count} {upstream.Port}\r\n";
        _relays.Add(new(upstream.Port) { Preamble = Encoding.ASCII.GetBytes(header) });
        return new UriBuilder(upstream) { Port = _relays[^1].Port }.Uri;
    }
}
