using System.Security.Cryptography;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>Three nodes, each with a key file of its own, and an agent of nginx, behind HAProxy with its default checks of <c>/ready</c>.</summary>
internal sealed class BalancedCluster : IAsyncDisposable
{
    private const int Sigterm = 15;

    // HAProxy's checks need 6 s, and more on a busy machine.
    private static readonly string DrainDelay = BalancedRestartTests.IsFullSize ? "7s" : "12s";

    private readonly TempFolder _folder = new();
    private readonly DisposableStack _parts = new();
    private readonly ServerAddresses _ports = ServerAddresses.Free([]);
    private readonly int _gossip = Ports.Free();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { ConnectionClose = true, Host = "web.localhost" } };
    private AgentProcess? _agent;

    /// <summary>The key that all begin with.</summary>
    public string Key { get; } = NewKey();

    /// <summary>The nodes.</summary>
    public ServerProcess[] Nodes { get; } = new ServerProcess[3];

    /// <summary>A random gossip key.</summary>
    public static string NewKey() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));

    /// <summary>Starts everything, and waits until the endpoint is served.</summary>
    public async Task StartAsync()
    {
        for (var i = 0; i < Nodes.Length; i++)
        {
            SetKeys(i, Key);
            Nodes[i] = Launch(i);
        }

        var nginx = _parts.Add(await NginxService.StartAsync("location / { return 200 ok; }"));
        await ServerProcess.WaitUntilJoinedAsync(Nodes);
        _agent = _parts.Add(await AgentProcess.StartAsync(Nodes[0].Upstream, $"web/{nginx.Port}", Nodes[1..].SelectMany(n => new[] { "--server", n.Upstream.Authority }).ToArray()));
        await WaitUntilWholeAsync();
        await ServerProcess.WaitUntilKnownAsync(Nodes, "web");
        var idle = TimeSpan.FromMinutes(1);
        _http.BaseAddress = _parts.Add(await HAProxyService.StartAsync(Nodes, idle, idle, $"check port {_ports.Admin.Port}", "", "option httpchk GET /ready", "option http-server-close")).Proxy;
    }

    /// <summary>Writes a node's key file.</summary>
    public void SetKeys(int node, params string[] keys) => File.Move(_folder.Write("next", string.Join('\n', keys)), _folder.File($"{node}.key"), overwrite: true);

    /// <summary>Starts the node with this number.</summary>
    public ServerProcess Launch(int node)
    {
        var host = $"127.0.0.{node + 1}";
        return _parts.Add(ServerProcess.Launch(
            ServerAddresses.Of(host, _ports.Proxy.Port, _ports.Upstream.Port, _ports.Admin.Port),
            Surroundings.Here,
            "--node-id", $"node-{node}", "--cluster.bind-addr", $"{host}:{_gossip}", "--cluster.join", "127.0.0.1,127.0.0.2,127.0.0.3",
            "--cluster.key-files", _folder.File($"{node}.key"), "--drain-delay", DrainDelay));
    }

    /// <summary>Lets a node drain, and waits for its end.</summary>
    public async Task StopAsync(int node)
    {
        Nodes[node].Process.Signal(Sigterm);
        Assert.Equal(0, await Nodes[node].Process.WaitForExitAsync(TimeSpan.FromSeconds(70)));
    }

    /// <summary>Waits until every node sees the others, and the agent is at two of them.</summary>
    public async Task WaitUntilWholeAsync()
    {
        await ServerProcess.WaitUntilJoinedAsync(Nodes);
        await ClusterProcesses.WaitForTunnelsAsync(_agent!);
    }

    /// <summary>Sends a POST through HAProxy on a new connection; throws unless the service answers.</summary>
    public async Task AskAsync()
    {
        using var response = await _http.PostAsync("/", content: null, TestContext.Current.CancellationToken);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken));
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await (_agent?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _parts.DisposeAsync();
        _folder.Dispose();
    }
}
