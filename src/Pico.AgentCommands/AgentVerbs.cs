using Pico.AgentCommands.Checking;
using Pico.AgentCommands.Installing;
using Pico.AgentCommands.Status;
using Pico.Configuration.Commands;

namespace Pico.AgentCommands;

/// <summary>What <c>pico-agent</c> can do.</summary>
internal static class AgentVerbs
{
    private const string Name = "pico-agent";

    /// <summary>The executable.</summary>
    public static PicoProgram CreateProgram() => new(
        Name,
        "The agent for Pico, a reverse tunnel: connects out to a Pico server and forwards its requests to private services. "
        + $"The default command is 'agent', so '{Name} my-endpoint/4000' is enough.",
        Create(Name))
    {
        MainVerb = "agent",
        // Those of server and controller, whose code is not in this executable. A test keeps the list whole.
        ForeignOptions =
        [
            "proxy.", "upstream.", "admin.", "cluster.", "node-id", "own-hosts", "drain-delay", "kube-config",
            "agent.image", "agent.image-pull-policy", "agent.image-pull-secrets", "agent.server", "agent.server-ca", "agent.token-audience", "agent.token-lifetime",
            "agent.port", "agent.run-as-user", "agent.cpu-request", "agent.cpu-limit", "agent.memory-request", "agent.memory-limit",
            "webhook.", "leadership.", "namespace", "watch-namespaces", "workers", "touch-pods", "url-template",
            "agent.probe-command", "agent.sidecar-mode", "gossip-key.", "check-agents", "controller-deployment", "copy-pull-secrets",
            "release", "service-refs", "remote.", "session-grace-period", "agent.server-name",
            "agent.client-audience", "agent.proxy-url", "agent.proxy-ca", "agent.proxy-name",
            "local-servers", "cluster-name", "agent.config", "agent.tolerations", "agent.node-selector",
            "agent.priority-class-name", "agent.pod-labels", "agent.pod-annotations",
        ],
    };

    /// <summary>Its verbs, in the order in which help lists them. <paramref name="program"/> is the executable's name.</summary>
    public static IReadOnlyList<Verb> Create(string program) =>
    [
        AgentVerb.Create(program), CheckAgentVerb.Create(program), InstallVerb.Create(program), AgentStatusVerb.Create(program), StopVerb.Create(program),
        UninstallVerb.Create(program), DrainVerb.Create(program), ProbeVerb.Create(program), ForwardVerb.Create(program),
        CompletionVerb.Create(program), VersionVerb.Create(program),
    ];
}
