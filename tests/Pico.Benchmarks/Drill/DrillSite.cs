using System.Net;
using System.Net.Sockets;
using Pico.Core.Customers;

namespace Pico.Benchmarks.Drill;

/// <summary>A customer or a workload cluster: one agent, with a web service and a database. The database only echoes.</summary>
internal sealed class DrillSite
{
    private const int Sigstop = 19;
    private const int DatabasePort = 15432;
    private const int AgentPort = 15000;

    /// <summary>How often Pico's controller checks an agent.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(30);

    private readonly DrillContext _context;
    private readonly string _host;
    private readonly TaskCompletionSource _databaseStops = new();
    private BackgroundProcess? _agent;

    public DrillSite(DrillContext context, int number, bool isCluster)
    {
        _context = context;
        _host = context.Host(100 + number);
        Name = isCluster ? $"store-{number}" : $"customer-{number}";
        ClusterKey = isCluster ? new() : null;
        Token = ClusterKey?.Sign(context.Time.GetUtcNow()) ?? CustomerSecret.Create();
    }

    public string Name { get; }

    /// <summary>Null for a customer.</summary>
    public ClusterSigner? ClusterKey { get; }

    /// <summary>Its agent's credential.</summary>
    public string Token { get; }

    /// <summary>The ID of its HTTP endpoint.</summary>
    public string Web => $"{Name}-web";

    /// <summary>The ID of its TCP endpoint.</summary>
    public string Database => $"{Name}-db";

    /// <summary>Starts its database and its agent, and waits until that has registered both endpoints.</summary>
    public Task StartAsync(DrillServers servers, string webService)
    {
        _ = RunDatabaseAsync();
        _agent = _context.Start(
            Name, _context.Build.Pico.Agent, "agent", "--server", servers.AgentUrl, "--server-tls.ca-file", servers.Certificate, "--http-proxy", "none",
            "--token", Token, "--name", Name, "--bind-addr", $"{_host}:{AgentPort}",
            "--endpoints", $"{Web}/{webService},{Database}/tcp://{_host}:{DatabasePort}");
        return _context.WaitForPageAsync(_agent, $"http://{_host}:{AgentPort}/ready");
    }

    /// <summary>Silences the agent without closing its connections, as a power cut does.</summary>
    public void Freeze() => _agent!.Signal(Sigstop);

    public ValueTask KillAsync() => _agent!.KillAsync();

    /// <summary>Stops the database, and from then on asks the agent as the cluster's controller does after a change of the database's pods.</summary>
    public void StopDatabase()
    {
        _databaseStops.SetResult();
        _ = CheckAsync();
    }

    private static async Task EchoAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        await stream.CopyToAsync(stream).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task CheckAsync()
    {
        while (true)
        {
            await _context.TryGetAsync($"http://{_host}:{AgentPort}/check/changed?pod=started");
            await _context.DelayAsync(CheckInterval);
        }
    }

    private async Task RunDatabaseAsync()
    {
        using var listener = new TcpListener(IPAddress.Parse(_host), DatabasePort);
        listener.Start();
        await Task.WhenAny(_databaseStops.Task, AcceptAsync(listener));
    }

    private async Task AcceptAsync(TcpListener listener)
    {
        while (true)
            _ = EchoAsync(await listener.AcceptSocketAsync(_context.Stopping));
    }
}
