using System.Globalization;
using k8s.Models;
using Pico.Core;

namespace Pico.Kubernetes.AgentPods;

/// <summary>The agent's container and the credential's volume, the same beside a pod and alone.</summary>
internal static class AgentContainer
{
    private const string PortName = "pico-agent";

    /// <summary>Makes it; <paramref name="options"/> are the agent's options by name, with which the pod's own are joined.</summary>
    public static V1Container Create(SidecarSettings settings, IEnumerable<KeyValuePair<string, string>> options)
    {
        var address = string.Create(CultureInfo.InvariantCulture, $":{settings.Port}");
        var agent = SidecarContainer.Create(SidecarLayout.Agent, settings, options.Prepend(new("bind-addr", address)));
        var name = AgentOptionRules.Variable("name");
        if (!agent.Env.Any(variable => variable.Name == name))
            agent.Env.Add(new V1EnvVar { Name = name, ValueFrom = new() { FieldRef = new() { FieldPath = "metadata.name" } } });
        agent.Env.Add(new V1EnvVar { Name = PodAddresses.Variable, ValueFrom = new() { FieldRef = new() { FieldPath = "status.podIPs" } } });
        agent.Args = ["agent"];
        agent.Ports = [new V1ContainerPort { Name = PortName, ContainerPort = settings.Port, Protocol = "TCP" }];
        AgentProbes.ByHttp(agent, settings.Port);
        return agent;
    }

    /// <summary>The value that the pod's agent has for an option; empty if it has none.</summary>
    public static string OptionOf(V1Pod pod, string name)
    {
        var variable = AgentOptionRules.Variable(name);
        return SidecarLayout.Agent.Find(pod.Spec)?.Env?.FirstOrDefault(each => each.Name == variable)?.Value ?? "";
    }

    /// <summary>The volumes that every agent has: its credential, and whom it trusts.</summary>
    public static IEnumerable<V1Volume> Volumes(SidecarSettings settings) => SidecarContainer.Volumes(SidecarLayout.Agent, settings);
}
