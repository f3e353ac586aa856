using System.Security.Cryptography;

namespace Pico.Benchmarks.Targets;

/// <summary>Starts Pico as people deploy it, and as many nginx or HAProxy in a row with TLS on the same hops.</summary>
internal static class Deployed
{
    /// <summary>The target with one node.</summary>
    public const string OneNode = "pico-tls";

    /// <summary>The target whose requests pass two nodes.</summary>
    public const string Relayed = "pico-relayed";

    /// <summary>What <see cref="OneNode"/> is compared with.</summary>
    public const string TwoNginx = "two-nginx";

    /// <summary>What <see cref="Relayed"/> is compared with.</summary>
    public const string ThreeNginx = "three-nginx";

    /// <inheritdoc cref="TwoNginx"/>
    public const string TwoHAProxy = "two-haproxy";

    /// <inheritdoc cref="ThreeNginx"/>
    public const string ThreeHAProxy = "three-haproxy";

    /// <summary>Clients use TLS, and the agent <c>wss://</c> and a token. With a relay, the tunnels end at a second node.</summary>
    public static RunningTarget StartPico(TargetContext context, bool hasRelay)
    {
        context = context with { SecuresTunnels = true };
        var tls = context.Workspace.Credentials;
        var ports = Ports.Free(11);
        var (proxy, tcp, upstream, admin, agent, grpc, relayAdmin) = (ports[0], ports[1], ports[2], ports[3], ports[4], ports[5], ports[6]);
        string[] clients =
        [
            "--proxy.tls.certificate-file", tls.Certificate, "--proxy.tls.key-file", tls.Key,
            "--proxy.ports", $"{Scenario.TcpEndpoint}=127.0.0.1:{tcp}?tls=true",
        ];
        string[] cluster =
        [
            "--cluster.key", Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)), "--cluster.join", $"127.0.0.1:{ports[7]},127.0.0.1:{ports[8]}",
        ];
        BackgroundProcess[] nodes = hasRelay
            ?
            [
                Target.Server("server", context, proxy, ports[9], admin, [.. clients, .. cluster, "--cluster.bind-addr", $"127.0.0.1:{ports[7]}"]),
                Target.Server("relay", context, ports[10], upstream, relayAdmin, [.. cluster, "--cluster.bind-addr", $"127.0.0.1:{ports[8]}"]),
            ]
            : [Target.Server("server", context, proxy, upstream, admin, clients)];
        var service = $"127.0.0.1:{context.ServicePort}";
        var endpoints = $"{RunningTarget.EndpointId}/{service},{Scenario.TcpEndpoint}/tcp://{service},{Scenario.GrpcEndpoint}/h2c://127.0.0.1:{grpc}";
        return new RunningTarget(hasRelay ? Relayed : OneNode, proxy, [.. nodes, Target.AgentOf(endpoints, "agent", context, upstream, agent)])
        {
            Tls = tls,
            TcpPort = tcp,
            Helpers = [NginxProcess.StartGrpcService(context.Workspace, grpc)],
            Metrics = hasRelay
                ? Target.Metrics(("server", admin), ("relay", relayAdmin), ("agent", agent))
                : Target.Metrics(("server", admin), ("agent", agent)),
        };
    }

    /// <summary>Every hop but the one to the service has TLS.</summary>
    public static RunningTarget StartChain(string name, TargetContext context, int count, HopStarter startHop)
    {
        var ports = Ports.Free((2 * count) + 1);
        var services = new HopPorts(context.ServicePort, ports[^1], context.ServicePort);
        HopPorts[] hops = [.. ports[..^1].Chunk(2).Select(two => new HopPorts(two[0], two[0], two[1]))];
        BackgroundProcess[] processes =
        [
            .. hops.Select((own, i) => startHop($"hop {i + 1}", context, own, hops.ElementAtOrDefault(i + 1) ?? services, i == count - 1)),
        ];
        return new RunningTarget(name, hops[0].Http, processes)
        {
            Tls = context.Workspace.Credentials,
            TcpPort = hops[0].Tcp,
            Helpers = [NginxProcess.StartGrpcService(context.Workspace, services.Grpc)],
        };
    }
}

/// <summary>Starts one proxy of a chain.</summary>
internal delegate BackgroundProcess HopStarter(string name, TargetContext context, HopPorts own, HopPorts next, bool isLast);

/// <summary>Where a proxy or the services take each protocol.</summary>
internal sealed record HopPorts(int Http, int Grpc, int Tcp)
{
    /// <summary>The ports' placeholders in a hop's configuration, with their values.</summary>
    public (string Key, string Value)[] Describe(HopPorts next) =>
        [("@HTTP@", $"{Http}"), ("@TCP@", $"{Tcp}"), ("@NEXT_HTTP@", $"{next.Http}"), ("@NEXT_GRPC@", $"{next.Grpc}"), ("@NEXT_TCP@", $"{next.Tcp}")];
}
