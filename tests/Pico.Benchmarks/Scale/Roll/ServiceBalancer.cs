using System.Collections.Concurrent;
using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Scale.Processes;

namespace Pico.Benchmarks.Scale.Roll;

/// <summary>HAProxy in place of the chart's Services. Like them, it sends new connections to the ready pods, and retries none.</summary>
internal sealed class ServiceBalancer : IAsyncDisposable
{
    private const string DialMark = "dial ";

    private readonly int[] _ports = FreePort.Take(2);
    private readonly ConcurrentDictionary<string, int> _dialsBySecond = new();
    private readonly string _control;
    private readonly ManagedProcess _process;

    /// <summary>Starts it without any pod.</summary>
    public ServiceBalancer(ScaleContext context)
    {
        _control = Path.Combine(context.Workspace.Temporary, "services.sock");
        var path = Path.Combine(context.Workspace.Temporary, "services.cfg");
        File.WriteAllText(path, $"""
            global
              nbthread 1
              maxconn 8000
              log stdout format raw local0
              stats socket {_control} level admin
            defaults
              mode tcp
              balance roundrobin
              retries 0
              timeout connect 10s
              timeout client 1h
              timeout server 1h
            listen clients
              bind {ForClients}
            listen agents
              bind {ForAgents}
              log global
              log-format "{DialMark}%Ts"
              option logasap

            """);
        string[] command = [.. context.Cores?.NodeLauncher ?? [], Tool.Find("haproxy"), "-db", "-f", path];
        _process = ManagedProcess.Start("HAProxy", space: null, command, context.Time, onLine: Count);
    }

    /// <summary>The host and port for clients.</summary>
    public string ForClients => $"127.0.0.1:{_ports[0]}";

    /// <summary>The host and port for agents.</summary>
    public string ForAgents => $"127.0.0.1:{_ports[1]}";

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
        await SendAsync($"add server clients/{pod.Name} 127.0.0.1:{pod.Ports.Proxy}", "registered", cancellationToken);
        await SendAsync($"add server agents/{pod.Name} 127.0.0.1:{pod.Ports.Upstream}", "registered", cancellationToken);
        await SetStateAsync(pod, "ready", cancellationToken);
    }

    /// <summary>Gives a pod no new connections. Open ones go on.</summary>
    public Task RemoveAsync(PicoNode pod, CancellationToken cancellationToken) => SetStateAsync(pod, "drain", cancellationToken);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _process.DisposeAsync();

    private Task SetStateAsync(PicoNode pod, string state, CancellationToken cancellationToken) =>
        SendAsync($"set server clients/{pod.Name} state {state}; set server agents/{pod.Name} state {state}", expected: "", cancellationToken);

    private Task SendAsync(string command, string expected, CancellationToken cancellationToken)
    {
        _process.ThrowIfExited();
        return HaproxyControl.SendAsync(_control, command, expected, cancellationToken);
    }

    private void Count(string line)
    {
        if (line.StartsWith(DialMark, StringComparison.Ordinal))
            _dialsBySecond.AddOrUpdate(line, 1, (_, count) => count + 1);
    }
}
