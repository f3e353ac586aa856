using Pico.Benchmarks.Scale.Processes;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>HAProxy in front of nodes. It counts what passes, so the counts mean the same for every build of Pico.</summary>
internal sealed class Balancer(ScaleContext context, IReadOnlyList<PicoNode> nodes)
{
    private const string Mark = "connected ";

    private int _dials;
    private int _handshakes;

    /// <summary>The connections that all of its processes have accepted.</summary>
    public int Dials => Volatile.Read(ref _dials);

    /// <summary>Those of them that reached a node. Each begins a TLS handshake there, even if its agent gives it up.</summary>
    public int Handshakes => Volatile.Read(ref _handshakes);

    /// <summary>Starts a process. Before a lone node it refuses at once while that is down, as the node's own port would.</summary>
    public Task<HAProxy> StartAsync(string bind)
    {
        var section = HAProxy.Listen(
            "tunnels", bind, nodes.Select(node => $"127.0.0.1:{node.Ports.Upstream}"),
            "option redispatch", $"retries {(nodes.Count == 1 ? 0 : 3)}", "timeout connect 5s", "log global", $"log-format \"{Mark}%Tc\"", "option logasap");
        return HAProxy.StartAsync(section, context.Cores?.NodeLauncher, Count);
    }

    private void Count(string line)
    {
        if (!line.StartsWith(Mark, StringComparison.Ordinal))
            return;
        Interlocked.Increment(ref _dials);
        if (line != $"{Mark}-1")
            Interlocked.Increment(ref _handshakes);
    }
}
