using Pico.Benchmarks.Processes;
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
    public ManagedProcess Start(string bind)
    {
        var path = Path.Combine(context.Workspace.Temporary, $"haproxy-{Guid.NewGuid():N}.cfg");
        File.WriteAllText(path, $"""
            global
              nbthread 1
              maxconn 8000
              log stdout format raw local0
            listen tunnels
              mode tcp
              maxconn 8000
              balance roundrobin
              option redispatch
              retries {(nodes.Count == 1 ? 0 : 3)}
              log global
              log-format "{Mark}%Tc"
              option logasap
              timeout connect 5s
              timeout client 1h
              timeout server 1h
              bind {bind}
              {string.Join("\n  ", nodes.Select(node => $"server {node.Name} 127.0.0.1:{node.Ports.Upstream}"))}

            """);
        string[] command = [.. context.Cores?.NodeLauncher ?? [], Tool.Find("haproxy"), "-db", "-f", path];
        return ManagedProcess.Start("HAProxy", space: null, command, context.Time, onLine: Count);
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
