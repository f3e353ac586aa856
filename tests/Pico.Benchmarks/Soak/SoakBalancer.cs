namespace Pico.Benchmarks.Soak;

/// <summary>HAProxy in front of the nodes. It passes the TLS of clients through, as a Service does, and ends that of agents, as an ingress does.</summary>
internal sealed class SoakBalancer(SoakContext context)
{
    private readonly int[] _ports = Ports.Free(2);
    private readonly string _certificate = context.PathOf("ingress.pem");
    private HAProxy _haproxy = null!;
    private List<SoakNode> _nodes = [];

    /// <summary>The host and port for clients.</summary>
    public string ForClients => $"127.0.0.1:{_ports[0]}";

    /// <summary>The host and port for agents.</summary>
    public string ForAgents => $"127.0.0.1:{_ports[1]}";

    /// <summary>Starts it, with a certificate and its key as PEM.</summary>
    public async Task StartAsync(IReadOnlyList<SoakNode> nodes, string certificate, string authorityFile)
    {
        File.WriteAllText(_certificate, certificate);
        _nodes = [.. nodes];
        string[] retries = ["retries 3", "option redispatch 1"];
        var clients = HAProxy.Listen("clients", ForClients, nodes.Select(node => $"{node.Proxy}"), retries);
        var agents = HAProxy.Listen(
            "agents", $"{ForAgents} ssl crt {_certificate}", nodes.Select(node => $"{node.Upstream} ssl ca-file {authorityFile}"), retries);
        _haproxy = context.Own(await HAProxy.StartAsync(clients + agents));
    }

    /// <summary>Says whether a node gets new connections, as Kubernetes does for a pod. Open connections go on.</summary>
    public Task SetReadyAsync(SoakNode node, bool isReady)
    {
        var change = $"server{_nodes.IndexOf(node)} state {(isReady ? "ready" : "drain")}";
        return SendAsync($"set server clients/{change}; set server agents/{change}", expected: "");
    }

    /// <summary>Replaces the certificate that agents see. Open connections go on.</summary>
    public async Task RenewAsync(string certificate)
    {
        await SendAsync($"set ssl cert {_certificate} <<\n{certificate}", "Transaction");
        await SendAsync($"commit ssl cert {_certificate}", "Success");
    }

    private Task SendAsync(string command, string expected) =>
        context.RunStepAsync("A command to HAProxy", cancellationToken => _haproxy.SendAsync(command, expected, cancellationToken));
}
