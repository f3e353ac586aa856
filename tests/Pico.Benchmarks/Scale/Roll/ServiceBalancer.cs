using System.Collections.Concurrent;
using Pico.Benchmarks.Scale.Processes;

namespace Pico.Benchmarks.Scale.Roll;

/// <summary>HAProxy in place of the chart's Services. Like them, it sends new connections to the ready pods, and retries none.</summary>
internal sealed class ServiceBalancer : IAsyncDisposable
{
    private const string DialMark = "dial ";

    private readonly int[] _ports = Ports.Free(2);
    private readonly ConcurrentDictionary<string, int> _dialsBySecond = new();
    private HAProxy _haproxy = null!;

    /// <summary>The host and port for clients.</summary>
    public string ForClients => $"127.0.0.1:{_ports[0]}";

    /// <summary>The host and port for agents.</summary>
    public string ForAgents => $"127.0.0.1:{_ports[1]}";

    /// <summary>Starts it without any pod.</summary>
    public static async Task<ServiceBalancer> StartAsync(ScaleContext context)
    {
        var balancer = new ServiceBalancer();
        var clients = HAProxy.Listen("clients", balancer.ForClients, servers: [], "retries 0");
        var agents = HAProxy.Listen("agents", balancer.ForAgents, servers: [], "retries 0", "log global", $"log-format \"{DialMark}%Ts\"", "option logasap");
        balancer._haproxy = await HAProxy.StartAsync(clients + agents, context.Cores?.NodeLauncher, balancer.Count);
        return balancer;
    }

    /// <summary>How many connections agents have made in each second since the last call. Seconds without any are left out.</summary>
    public int[] TakeDials()
    {
        int[] dials = [.. _dialsBySecond.Values];
        _dialsBySecond.Clear();
        return dials;
    }

    /// <summary>Gives a pod its share of new connections.</summary>
    public async Task AddAsync(PicoNode pod, CancellationToken cancellationToken)
    {
        await _haproxy.SendAsync($"add server clients/{pod.Name} 127.0.0.1:{pod.Ports.Proxy}", "registered", cancellationToken);
        await _haproxy.SendAsync($"add server agents/{pod.Name} 127.0.0.1:{pod.Ports.Upstream}", "registered", cancellationToken);
        await SetStateAsync(pod, "ready", cancellationToken);
    }

    /// <summary>Gives a pod no new connections. Open ones go on.</summary>
    public Task RemoveAsync(PicoNode pod, CancellationToken cancellationToken) => SetStateAsync(pod, "drain", cancellationToken);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _haproxy.DisposeAsync();

    private Task SetStateAsync(PicoNode pod, string state, CancellationToken cancellationToken) =>
        _haproxy.SendAsync($"set server clients/{pod.Name} state {state}; set server agents/{pod.Name} state {state}", expected: "", cancellationToken);

    private void Count(string line)
    {
        if (line.StartsWith(DialMark, StringComparison.Ordinal))
            _dialsBySecond.AddOrUpdate(line, 1, (_, count) => count + 1);
    }
}
