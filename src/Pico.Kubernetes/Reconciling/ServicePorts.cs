using System.Globalization;
using k8s.Models;

namespace Pico.Kubernetes.Reconciling;

/// <summary>A port of a Service; <paramref name="Target"/> is the number or name of the pods' port.</summary>
internal sealed record ServicePort(string Name, int Number, string Target);

/// <summary>What the controller keeps of a Service.</summary>
internal sealed record ServicePorts(IReadOnlyList<ServicePort> Ports, bool IsHeadless, bool SelectsPods)
{
    public static ServicePorts Of(V1Service service) => new(
        [.. (service.Spec?.Ports ?? []).Select(p => new ServicePort(p.Name ?? "", p.Port, p.TargetPort?.Value ?? $"{p.Port}"))],
        service.Spec?.ClusterIP == "None",
        service.Spec is { Selector.Count: > 0, Type: not "ExternalName" });

    /// <summary>The port with this name or number; null if the Service has none such.</summary>
    public ServicePort? Find(string port) => Ports.FirstOrDefault(p => p.Name == port || $"{p.Number}" == port);

    /// <summary>The port to connect to. The name of a headless Service leads straight to its pods. Null if no pod has the named target port.</summary>
    public int? Dialed(ServicePort port, ServiceBackends? backends) =>
        !IsHeadless ? port.Number
        : int.TryParse(port.Target, CultureInfo.InvariantCulture, out var target) ? target
        : backends?.Ports.Where(p => p.Name == port.Name).Min(p => (int?)p.Number);

    public override string ToString() => string.Join(", ", Ports.Select(p => p.Name.Length > 0 ? $"{p.Name} ({p.Number})" : $"{p.Number}"));
}

/// <summary>What the controller keeps of a Service's Endpoints: whether a pod is ready, the pods' ports, and the resource version.</summary>
internal sealed record ServiceBackends(bool HasReady, IReadOnlyList<(string Name, int Number)> Ports, string Version)
{
    public static ServiceBackends Of(V1Endpoints endpoints) => new(
        (endpoints.Subsets ?? []).Any(s => s.Addresses is { Count: > 0 }),
        [.. (endpoints.Subsets ?? []).SelectMany(s => s.Ports ?? []).Select(p => (p.Name ?? "", p.Port))],
        endpoints.Metadata.ResourceVersion);
}
