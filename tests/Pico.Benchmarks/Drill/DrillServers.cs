using System.Net;
using System.Security.Cryptography;
using System.Text.Json;

namespace Pico.Benchmarks.Drill;

/// <summary>Three servers, behind one HAProxy for agents and one for clients. It lists them for Prometheus as Kubernetes lists pods.</summary>
internal sealed class DrillServers(DrillContext context)
{
    /// <summary>The file in which Prometheus finds the servers.</summary>
    public const string TargetsFile = "targets.json";

    private const int Count = 3;
    private const int ProxyPort = 18000;
    private const int UpstreamPort = 18001;
    private const int GossipPort = 18002;
    private const int AdminPort = 18003;

    private readonly BackgroundProcess[] _processes = new BackgroundProcess[Count];
    private readonly string[] _pods = [.. Slots.Select(slot => $"pico-{slot}")];
    private string[] _options = [];
    private HAProxy? _agentBalancer;

    /// <summary>Where agents connect.</summary>
    public string AgentUrl => $"wss://{BalancerHost}:{UpstreamPort}";

    /// <summary>Where clients connect.</summary>
    public IPEndPoint Proxy => new(IPAddress.Parse(BalancerHost), ProxyPort);

    /// <summary>The upstream port's certificate, which is its own authority.</summary>
    public string Certificate => context.PathOf("certificate.pem");

    private static IEnumerable<int> Slots => Enumerable.Range(0, Count);

    private string BalancerHost => context.Host(10);

    /// <summary>Starts the servers and both balancers.</summary>
    public async Task StartAsync(string[] options, TimeSpan certificateLifetime)
    {
        var certificate = new TestCertificate("drill") { Hosts = [BalancerHost], NotAfter = context.Time.GetUtcNow() + certificateLifetime };
        certificate.Sign().WriteTo(context.PathOf(""), "certificate");
        _options =
        [
            .. options, "--cluster.key", Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)),
            "--cluster.join", string.Join(',', Slots.Select(slot => $"{HostOf(slot)}:{GossipPort}")),
            "--upstream.tls.certificate-file", Certificate, "--upstream.tls.key-file", context.PathOf("certificate.key"),
        ];
        await Task.WhenAll(Slots.Select(StartAsync));
        await StartBalancerAsync("clients", ProxyPort);
        await StartAgentBalancerAsync();
    }

    public async Task StartAgentBalancerAsync() => _agentBalancer = await StartBalancerAsync("agents", UpstreamPort);

    public ValueTask KillAgentBalancerAsync() => _agentBalancer!.DisposeAsync();

    public ValueTask KillAsync(int slot) => _processes[slot].KillAsync();

    /// <summary>Starts a server's container, and waits until it is ready.</summary>
    public Task StartAsync(int slot)
    {
        var host = HostOf(slot);
        string[] command =
        [
            context.Build.Pico.Server, "server", "--node-id", _pods[slot], "--proxy.bind-addr", $"{host}:{ProxyPort}",
            "--upstream.bind-addr", $"{host}:{UpstreamPort}", "--cluster.bind-addr", $"{host}:{GossipPort}", "--admin.bind-addr", $"{host}:{AdminPort}",
            .. _options,
        ];
        _processes[slot] = context.Start(_pods[slot], command);
        WriteTargets();
        return context.WaitForPageAsync(_processes[slot], $"http://{host}:{AdminPort}/ready");
    }

    /// <summary>Starts a new pod in the place of one that has ended.</summary>
    public Task ReplaceAsync(int slot)
    {
        _pods[slot] += "-new";
        return StartAsync(slot);
    }

    /// <summary>Replaces the servers one after the other.</summary>
    public async Task RollAsync()
    {
        foreach (var slot in Slots)
        {
            await _processes[slot].StopAsync(context.Stopping);
            await ReplaceAsync(slot);
            await context.DelayAsync(TimeSpan.FromSeconds(10));
        }
    }

    /// <summary>Stops all servers at once, and starts them again after <paramref name="pause"/>.</summary>
    public async Task RestartAllAsync(TimeSpan pause)
    {
        await Task.WhenAll(_processes.Select(process => process.StopAsync(context.Stopping)));
        await context.DelayAsync(pause);
        await Task.WhenAll(Slots.Select(ReplaceAsync));
    }

    private string HostOf(int slot) => context.Host(1 + slot);

    private void WriteTargets()
    {
        var targets = _pods.Select((pod, slot) => new { targets = new[] { $"{HostOf(slot)}:{AdminPort}" }, labels = new { pod, instance = pod } });
        context.Write(TargetsFile, JsonSerializer.Serialize(targets));
    }

    private Task<HAProxy> StartBalancerAsync(string name, int port) => context.StartHAProxyAsync(
        name, HAProxy.Listen(name, $"{BalancerHost}:{port}", Slots.Select(slot => $"{HostOf(slot)}:{port}"), "retries 3", "option redispatch 1"));
}
