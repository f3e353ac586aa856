using System.Globalization;
using System.Security.Cryptography;
using Pico.Benchmarks.Verbs;

namespace Pico.Benchmarks.Targets;

/// <summary>One way from the load to the service, and how it is started.</summary>
/// <param name="Name">As given to <c>--targets</c>.</param>
/// <param name="Description">What it is, for the run's output.</param>
/// <param name="NeedsPico">Pico's executables must be published before it can start.</param>
/// <param name="Start">Starts it.</param>
internal sealed record Target(string Name, string Description, bool NeedsPico, Func<TargetContext, RunningTarget> Start)
{
    /// <summary>It has TLS as people deploy it. These targets run unless <c>--targets</c> names others.</summary>
    public bool IsDeployed { get; private init; }

    /// <summary>Every target, in the order in which they take turns.</summary>
    public static IReadOnlyList<Target> All { get; } =
    [
        AsChain(Deployed.TwoNginx, "two nginx", 2, NginxProcess.StartHop),
        AsChain(Deployed.TwoHAProxy, "two HAProxy", 2, HAProxyProcess.StartHop),
        AsDeployed(Deployed.OneNode, "Pico with TLS for clients, wss:// and a token", needsPico: true, c => Deployed.StartPico(c, hasRelay: false)),
        AsChain(Deployed.ThreeNginx, "three nginx", 3, NginxProcess.StartHop),
        AsChain(Deployed.ThreeHAProxy, "three HAProxy", 3, HAProxyProcess.StartHop),
        AsDeployed(Deployed.Relayed, "the same Pico, whose tunnels end at a second node", needsPico: true, c => Deployed.StartPico(c, hasRelay: true)),
        new("direct", "the service itself, for orientation", NeedsPico: false, context =>
            new RunningTarget("direct", context.ServicePort, [])),
        new("nginx", "a second nginx as reverse proxy with kept-alive upstream connections, no tunnel", NeedsPico: false, StartNginx),
        new("nginx-twice", "two of these in a row, which are as many hops as a tunnel's server and agent, for orientation", NeedsPico: false, StartNginxTwice),
        new("yarp", "a bare YARP forwarder on Kestrel, no tunnel", NeedsPico: false, StartYarp),
        new("pico", "Pico's native server and agent, as separate processes with their defaults", NeedsPico: true, context => StartPico("pico", context)),
        new("pico-observed", "the same with one node, and its access log, traces (sampled by default, sent to a receiver that throws them away) and metrics, which are read every second", NeedsPico: true, StartObserved),
        new("pico-2nodes", "the same with two nodes: requests go to the one, the agent's tunnels end at the other (relay), with TLS between them", NeedsPico: true, StartTwoNodes),
    ];

    /// <summary>This target of Pico with another build's programs. Its name has <c>baseline</c> for <c>pico</c>.</summary>
    public Target Baseline(PicoExecutables programs) => this with
    {
        Name = Name.Replace("pico", "baseline", StringComparison.Ordinal),
        Description = $"as {Name}, with the programs of --baseline",
        NeedsPico = false,
        Start = context => Start(context with { Pico = programs }),
    };

    private static Target AsDeployed(string name, string description, bool needsPico, Func<TargetContext, RunningTarget> start) =>
        new(name, description, needsPico, start) { IsDeployed = true };

    private static Target AsChain(string name, string proxies, int count, HopStarter startHop) =>
        AsDeployed(name, $"{proxies} in a row, with TLS before each", needsPico: false, context => Deployed.StartChain(name, context, count, startHop));

    private static RunningTarget StartNginx(TargetContext context)
    {
        var port = Ports.Free();
        return new RunningTarget("nginx", port, [NginxProcess.StartProxy("nginx", context.Workspace, port, context.ServicePort)]);
    }

    private static RunningTarget StartNginxTwice(TargetContext context)
    {
        var ports = Ports.Free(2);
        var (front, back) = (ports[0], ports[1]);
        return new RunningTarget(
            "nginx-twice", front,
            [
                NginxProcess.StartProxy("front", context.Workspace, front, back),
                NginxProcess.StartProxy("back", context.Workspace, back, context.ServicePort),
            ]);
    }

    private static RunningTarget StartYarp(TargetContext context)
    {
        var port = Ports.Free();
        var process = BackgroundProcess.StartDaemon(
            "yarp", [Workspace.ThisProgram, ForwarderVerb.Name, Text(port), Text(context.ServicePort)]);
        return new RunningTarget("yarp", port, [process]) { Metrics = new Dictionary<string, Uri> { ["yarp"] = Address(port, ForwarderVerb.MetricsPath) } };
    }

    private static RunningTarget StartPico(string name, TargetContext context)
    {
        var ports = Ports.Free(4);
        var (proxy, upstream, admin, agentPort) = (ports[0], ports[1], ports[2], ports[3]);
        return new RunningTarget(name, proxy, [Server("server", context, proxy, upstream, admin)])
        {
            PendingAgent = (admin, () => Agent("agent", context, upstream, agentPort)),
            Metrics = Metrics(("server", admin), ("agent", agentPort)),
        };
    }

    private static RunningTarget StartObserved(TargetContext context)
    {
        var ports = Ports.Free(5);
        var (proxy, upstream, admin, agentPort, receiver) = (ports[0], ports[1], ports[2], ports[3], ports[4]);
        var server = Server(
            "server", context, new Dictionary<string, string> { ["OTEL_EXPORTER_OTLP_ENDPOINT"] = $"http://127.0.0.1:{receiver}", ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf" },
            proxy, upstream, admin, "--proxy.access-log.enabled", "--proxy.access-log.output", Path.Combine(context.Workspace.Temporary, "access.log"));
        var watcher = BackgroundProcess.StartDaemon(
            "watcher", [Workspace.ThisProgram, WatcherVerb.Name, Text(receiver), Text(admin)]);
        return new RunningTarget("pico-observed", proxy, [server, Agent("agent", context, upstream, agentPort)])
        {
            Helpers = [watcher],
            Metrics = Metrics(("server", admin), ("agent", agentPort)),
        };
    }

    private static RunningTarget StartTwoNodes(TargetContext context)
    {
        var ports = Ports.Free(9);
        var (proxy, admin, upstream) = (ports[0], ports[1], ports[4]);
        string[] cluster =
        [
            "--cluster.key", Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)),
            "--cluster.join", $"127.0.0.1:{ports[7]},127.0.0.1:{ports[8]}",
        ];
        var server = Server("server", context, proxy, ports[2], admin, [.. cluster, "--cluster.bind-addr", $"127.0.0.1:{ports[7]}"]);
        var relay = Server("relay", context, ports[3], upstream, ports[5], [.. cluster, "--cluster.bind-addr", $"127.0.0.1:{ports[8]}"]);
        return new RunningTarget("pico-2nodes", proxy, [server, relay, Agent("agent", context, upstream, ports[6])])
        {
            Metrics = Metrics(("server", admin), ("relay", ports[5]), ("agent", ports[6])),
        };
    }

    /// <summary>Starts a server with its defaults, on these ports.</summary>
    public static BackgroundProcess Server(string name, TargetContext context, int proxy, int upstream, int admin, params string[] more) =>
        Server(name, context, environment: null, proxy, upstream, admin, more);

    /// <summary>Starts a server with more variables in its environment.</summary>
    public static BackgroundProcess Server(
        string name, TargetContext context, IReadOnlyDictionary<string, string>? environment, int proxy, int upstream, int admin, params string[] more) =>
        BackgroundProcess.StartDaemon(name,
        [
            .. context.Line?.Cloud.Launcher ?? [], context.Pico!.Server, "server",
            "--proxy.bind-addr", $"127.0.0.1:{proxy}",
            "--upstream.bind-addr", $"{context.CloudHost}:{upstream}",
            "--admin.bind-addr", $"127.0.0.1:{admin}",
            .. context.SecuresTunnels ? context.Workspace.Credentials.ServerArguments : [],
            .. more,
        ], environment);

    /// <summary>Starts an agent that serves the service as <paramref name="endpoint"/> through a server's upstream port, and has <paramref name="port"/> of its own.</summary>
    public static BackgroundProcess Agent(
        string name, TargetContext context, int upstream, int port, string endpoint = RunningTarget.EndpointId, string scheme = "") =>
        AgentOf($"{endpoint}/{scheme}127.0.0.1:{context.ServicePort}", name, context, upstream, port);

    /// <summary>Starts an agent with <paramref name="endpoints"/>, written as for <c>--endpoints</c>.</summary>
    public static BackgroundProcess AgentOf(string endpoints, string name, TargetContext context, int upstream, int port) => BackgroundProcess.StartDaemon(
        name,
        [
            context.Pico!.Agent, "agent",
            "--endpoints", endpoints,
            "--server", $"{(context.SecuresTunnels ? "wss" : "ws")}://127.0.0.1:{upstream}",
            "--bind-addr", $"127.0.0.1:{port}",
            .. context.SecuresTunnels ? context.Workspace.Credentials.AgentArguments : [],
        ]);

    /// <summary>The metrics pages of processes with these ports.</summary>
    public static Dictionary<string, Uri> Metrics(params IEnumerable<(string Process, int Port)> ports) =>
        ports.ToDictionary(entry => entry.Process, entry => Address(entry.Port, "/metrics"));

    private static Uri Address(int port, string path) => new($"http://127.0.0.1:{port}{path}");

    private static string Text(int port) => port.ToString(CultureInfo.InvariantCulture);
}
