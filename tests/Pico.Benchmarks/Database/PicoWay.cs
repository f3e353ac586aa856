using System.Security.Cryptography;
using Pico.Benchmarks.Distance;
using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Database;

/// <summary>The way through <c>forward</c>, a node and an agent. Both ends show a token, and the agent uses <c>wss://</c>.</summary>
/// <param name="Name">What the tables call it.</param>
/// <param name="Programs">The build that runs.</param>
internal sealed record PicoWay(string Name, PicoExecutables Programs)
{
    /// <summary>The first node's port for <see cref="HasEcho"/>.</summary>
    public const int EchoPort = 7003;

    private const string Endpoint = "db";

    /// <summary>The chart's memory limits, in bytes.</summary>
    private const long SidecarMemory = 128 << 20;

    /// <summary>The agent's tunnel ends at a second node.</summary>
    public bool IsRelayed { get; init; }

    /// <summary>By the chart's defaults, <c>forward</c> has no TLS, and a memory limit of 128 MiB.</summary>
    public bool IsAsChart { get; init; }

    /// <summary>The nodes have the chart's memory limit too.</summary>
    public bool LimitsNodes { get; init; }

    /// <summary>The agent has a sidecar's memory limit. An installed agent has none.</summary>
    public bool LimitsAgent { get; init; }

    /// <summary>Another agent in the cloud serves a <see cref="SiteService"/>'s echo there. So its clients teach the measured tunnel nothing.</summary>
    public bool HasEcho { get; init; }

    /// <summary>Starts its processes.</summary>
    public RunningTarget Start(TargetContext context)
    {
        context = context with { Pico = Programs, SecuresTunnels = true };
        // Clients have another key than agents.
        var clients = Credentials.Create(Directory.CreateDirectory(Path.Combine(context.Workspace.Temporary, Name)).FullName, context.Time);
        var ports = new Queue<int>(Ports.Free(10));
        var (local, probe, proxy, upstream) = (ports.Dequeue(), ports.Dequeue(), ports.Dequeue(), ports.Dequeue());
        string[] tls = !IsAsChart ? ["--proxy.tls.certificate-file", clients.Certificate, "--proxy.tls.key-file", clients.Key] : [];
        string[] echoPort = HasEcho ? ["--proxy.ports", $"echo=127.0.0.1:{EchoPort}?open=true"] : [];
        var nodes = StartNodes(context, proxy, upstream, ports, [.. tls, "--proxy.auth.public-key-files", clients.TokenKey], echoPort);

        // In a cluster, an agent's tunnels end at different nodes. So one node has one of them.
        string[] tunnel =
        [
            "--server", $"wss://{context.CloudHost}:{upstream}",
            "--connections", "1", "--server-tls.server-name", Credentials.ServerName, .. context.Workspace.Credentials.AgentArguments,
        ];
        string[] agent = [Programs.Agent, "agent", $"{Endpoint}/tcp://127.0.0.1:{context.ServicePort}", .. tunnel];
        string[] echo = [.. context.Line?.Cloud.Launcher ?? [], Programs.Agent, "agent", $"echo/tcp://127.0.0.1:{SiteService.EchoPort}", .. tunnel];
        string[] server = !IsAsChart
            ? ["--server", $"wss://127.0.0.1:{proxy}", .. clients.AgentArguments]
            : ["--server", $"ws://127.0.0.1:{proxy}", "--token-file", clients.Token, "--http-proxy", "none"];
        string[] forward = [Programs.Agent, "forward", $"127.0.0.1:{local}={Endpoint}", "--probe-addr", $"127.0.0.1:{probe}", .. server];
        return new(Name, local,
        [
            BackgroundProcess.StartDaemon("forward", [.. context.Line?.Cloud.Launcher ?? [], .. forward],
                IsAsChart ? ContainerMemory.LimitTo(SidecarMemory) : null),
            BackgroundProcess.StartDaemon("agent", [.. context.Line?.Site.Launcher ?? [], .. agent],
                LimitsAgent ? ContainerMemory.LimitTo(SidecarMemory) : null),
            .. HasEcho ? [BackgroundProcess.StartDaemon("echo's agent", echo)] : Array.Empty<BackgroundProcess>(),
            .. nodes,
        ]);
    }

    /// <summary>Throws if the limit of <see cref="IsAsChart"/> has no effect. A heap without one reserves addresses for all of the machine's memory.</summary>
    /// <param name="way">What <see cref="Start"/> has returned, once it works.</param>
    public static void CheckLimit(RunningTarget way)
    {
        var (limited, unlimited) = (ProcessUsage.ReadReservedBytes(way.Processes[0].Id), ProcessUsage.ReadReservedBytes(way.Processes[1].Id));
        if (limited > unlimited / 2)
        {
            throw new BenchmarkException(
                $"The memory limit of forward has no effect: it has reserved {limited >> 20} MiB of addresses, and the agent {unlimited >> 20} MiB.");
        }
    }

    private BackgroundProcess[] StartNodes(TargetContext context, int proxy, int upstream, Queue<int> ports, string[] options, string[] ofFirst)
    {
        var limit = LimitsNodes ? ContainerMemory.LimitTo(ContainerMemory.OfServer) : null;
        if (!IsRelayed)
            return [Target.Server("node", context, limit, proxy, upstream, ports.Dequeue(), [.. options, .. ofFirst])];
        var (first, second) = ($"127.0.0.1:{ports.Dequeue()}", $"127.0.0.1:{ports.Dequeue()}");
        string[] both = [.. options, "--cluster.key", Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)), "--cluster.join", $"{first},{second}"];
        return
        [
            Target.Server("node", context, limit, proxy, ports.Dequeue(), ports.Dequeue(), [.. both, .. ofFirst, "--cluster.bind-addr", first]),
            Target.Server("second node", context, limit, ports.Dequeue(), upstream, ports.Dequeue(), [.. both, "--cluster.bind-addr", second]),
        ];
    }
}
