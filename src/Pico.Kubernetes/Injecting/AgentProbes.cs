using k8s.Models;

namespace Pico.Kubernetes.Injecting;

/// <summary>
/// How the kubelet probes and stops an agent. The queries in the paths say who asks. Agents of the released versions ignore them, so their images still work.
/// </summary>
internal static class AgentProbes
{
    private const string Program = SidecarContainer.Program;

    /// <summary>Lets the kubelet probe the agent at its port. The agent drains before it gets SIGTERM.</summary>
    public static void ByHttp(V1Container agent, int port) => Set(
        agent,
        () => new() { HttpGet = new() { Path = "/health", Port = port } },
        new() { HttpGet = new() { Path = "/ready?for=kubelet", Port = port } });

    /// <summary>Lets the kubelet probe the agent by a command in its container, which does not cross the pod's network.</summary>
    /// <param name="agent">The agent's container.</param>
    /// <param name="hasCommand">False if its image may lack the command. It then gets no probes, since a failing one would hold back the application.</param>
    public static void ByCommand(V1Container agent, bool hasCommand)
    {
        Set(agent, () => new() { Exec = new() { Command = [Program, "probe"] } }, new() { Exec = new() { Command = [Program, "probe", "--ready"] } });
        // Each of these probes makes the container runtime start a process, so they are rare. The agent still turns ready soon:
        // the kubelet also asks a container that is not ready whenever the pod changes, and that probe waits for a registration that is near.
        (agent.LivenessProbe.PeriodSeconds, agent.ReadinessProbe.PeriodSeconds) = (90, 20);
        if (!hasCommand)
            agent.StartupProbe = agent.LivenessProbe = agent.ReadinessProbe = null;
    }

    /// <summary>A sidecar's own hook. The kubelet calls it as quickly as it calls <see cref="ContainerHook"/>.</summary>
    public static V1LifecycleHandler AgentHook(int port, string key) => new() { HttpGet = new() { Path = $"/drain/{key}?for=agent", Port = port } };

    /// <summary>The hook of another container: it waits while the agent drains. It begins no drain, since a failed liveness probe runs it too.</summary>
    public static V1LifecycleHandler ContainerHook(int port, string key) => new() { HttpGet = new() { Path = $"/drain/{key}?for=container", Port = port } };

    // Up as soon as the process is; alive as long as it answers; ready as the agent says (latched, see the agent's readiness).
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
