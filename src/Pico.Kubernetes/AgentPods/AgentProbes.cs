using k8s.Models;

namespace Pico.Kubernetes.AgentPods;

/// <summary>
/// Configures how the kubelet probes and stops an agent. The query strings identify the caller.
/// </summary>
internal static class AgentProbes
{
    private const string Program = SidecarContainer.Program;

    /// <summary>Lets the kubelet probe the agent at its port. The agent drains before it gets SIGTERM.</summary>
    public static void ByHttp(V1Container agent, int port) => Set(
        agent,
        () => new() { HttpGet = new() { Path = "/health", Port = port } },
        new() { HttpGet = new() { Path = "/ready?for=kubelet", Port = port } });

    /// <summary>
    /// Removes a native sidecar's startup probe, which delays the application's start by about a second. The application does not need the agent,
    /// and the pod is not ready without it. The liveness probe still gives a slow agent a minute to start.
    /// </summary>
    public static void SkipStartup(V1Container agent)
    {
        agent.StartupProbe = null;
        agent.LivenessProbe.InitialDelaySeconds = 40;
    }

    /// <summary>
    /// Keeps a new agent unready until a server has accepted it, and while TLS with its service fails. So a rollout does not replace working agents with it.
    /// </summary>
    public static void RequireServer(V1Container agent) => agent.ReadinessProbe.HttpGet.Path = "/ready?for=rollout";

    /// <summary>Lets the kubelet probe the agent by a command in its container, which does not cross the pod's network.</summary>
    /// <param name="agent">The agent's container.</param>
    /// <param name="hasCommand">
    /// False if the image may lack the command. The agent then gets no probes, since a failing probe would block the application.
    /// </param>
    public static void ByCommand(V1Container agent, bool hasCommand)
    {
        Set(agent, () => new() { Exec = new() { Command = [Program, "probe"] } }, new() { Exec = new() { Command = [Program, "probe", "--ready"] } });
        // Exec probes run rarely, because each starts a process. The agent still becomes ready soon, because the kubelet also probes
        // an unready container whenever the pod changes, and that probe waits briefly for a pending registration.
        (agent.LivenessProbe.PeriodSeconds, agent.ReadinessProbe.PeriodSeconds) = (90, 20);
        if (!hasCommand)
            agent.StartupProbe = agent.LivenessProbe = agent.ReadinessProbe = null;
    }

    /// <summary>The agent sidecar's preStop hook. It uses HTTP, so that it reaches the agent as quickly as <see cref="ContainerHook"/> does.</summary>
    public static V1LifecycleHandler AgentHook(int port, string key) => new() { HttpGet = new() { Path = FinalDrainPath(key), Port = port } };

    /// <summary>The request that drains a sidecar for good. The agent then waits for SIGTERM, so the kubelet does not restart it.</summary>
    public static string FinalDrainPath(string key) => $"/drain/{key}?for=agent";

    /// <summary>
    /// The preStop hook for the application's containers, which waits while the agent drains. It starts no drain, since a failed liveness probe also runs it.
    /// </summary>
    public static V1LifecycleHandler ContainerHook(int port, string key) => new() { HttpGet = new() { Path = $"/drain/{key}?for=container", Port = port } };

    // The startup and liveness probes pass whenever the process answers. Readiness is latched, so a server outage does not make the pod unready.
    private static void Set(V1Container agent, Func<V1Probe> alive, V1Probe ready)
    {
        agent.StartupProbe = Timed(alive(), period: 1, failures: 60);
        agent.LivenessProbe = Timed(alive(), period: 10, failures: 3);
        agent.ReadinessProbe = Timed(ready, period: 5, failures: 1);
        agent.Lifecycle = new() { PreStop = new() { Exec = new() { Command = [Program, "drain"] } } };
    }

    private static V1Probe Timed(V1Probe probe, int period, int failures)
    {
        (probe.PeriodSeconds, probe.TimeoutSeconds, probe.FailureThreshold) = (period, 5, failures);
        return probe;
    }
}
