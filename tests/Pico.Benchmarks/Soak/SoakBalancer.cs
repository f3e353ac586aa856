using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks.Soak;

/// <summary>HAProxy in front of the nodes. It passes the TLS of clients through, as a Service does, and ends that of agents, as an ingress does.</summary>
internal sealed class SoakBalancer(SoakContext context)
{
    private readonly int[] _ports = FreePort.Take(2);
    private readonly string _control = context.PathOf("haproxy.sock");
    private readonly string _certificate = context.PathOf("ingress.pem");

    /// <summary>The host and port for clients.</summary>
    public string ForClients => $"127.0.0.1:{_ports[0]}";

    /// <summary>The host and port for agents.</summary>
    public string ForAgents => $"127.0.0.1:{_ports[1]}";

    /// <summary>Starts it, with a certificate and its key as PEM.</summary>
    public Task StartAsync(IReadOnlyList<SoakNode> nodes, string certificate, string authorityFile)
    {
        File.WriteAllText(_certificate, certificate);
        var configuration = context.Write("haproxy.cfg", $"""
            global
              nbthread 1
              maxconn 2000
              stats socket {_control} level admin
            defaults
              mode tcp
              balance roundrobin
              retries 3
              option redispatch 1
              timeout connect 10s
              timeout client 1h
              timeout server 1h
            listen clients
              bind {ForClients}
              {string.Join("\n  ", nodes.Select(node => $"server {node.Program.Name} {node.Proxy}"))}
            listen agents
              bind {ForAgents} ssl crt {_certificate}
              default-server ssl ca-file {authorityFile}
              {string.Join("\n  ", nodes.Select(node => $"server {node.Program.Name} {node.Upstream}"))}

            """);
        var process = context.Own(new ManagedProcess("HAProxy", Tool.Find("haproxy"), ["-db", "-f", configuration], context.Time));
        return context.PollAsync(() =>
        {
            process.ThrowIfExited();
            return Task.FromResult(File.Exists(_control) ? null : "HAProxy has not started.");
        });
    }

    /// <summary>Says whether a node gets new connections, as Kubernetes does for a pod. Open connections go on.</summary>
    public Task SetReadyAsync(SoakNode node, bool isReady)
    {
        var change = $"{node.Program.Name} state {(isReady ? "ready" : "drain")}";
        return SendAsync($"set server clients/{change}; set server agents/{change}", expected: "");
    }

    /// <summary>Replaces the certificate that agents see. Open connections go on.</summary>
    public async Task RenewAsync(string certificate)
    {
        await SendAsync($"set ssl cert {_certificate} <<\n{certificate}", "Transaction");
        await SendAsync($"commit ssl cert {_certificate}", "Success");
    }

    private Task SendAsync(string command, string expected) =>
        context.RunStepAsync("A command to HAProxy", cancellationToken => HaproxyControl.SendAsync(_control, command, expected, cancellationToken));
}
