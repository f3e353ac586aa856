using System.Globalization;
using k8s.Models;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Cache;

/// <summary>A port of a Service; <paramref name="Target"/> is the number or name of the pods' port.</summary>
internal sealed record ServicePort(string Name, int Number, string Target, string? AppProtocol = null);

/// <summary>What the controller keeps of a Service.</summary>
internal sealed record ServicePorts(IReadOnlyList<ServicePort> Ports, bool IsHeadless, bool SelectsPods)
{
    public static ServicePorts Of(V1Service service) => new(
        [.. (service.Spec?.Ports ?? []).Select(p => new ServicePort(p.Name ?? "", p.Port, p.TargetPort?.Value ?? $"{p.Port}", p.AppProtocol))],
        service.Spec?.ClusterIP == "None",
        service.Spec is { Selector.Count: > 0, Type: not "ExternalName" });

    /// <summary>The port with this name or number; null if the Service has none such.</summary>
    /// <remarks>Only ExternalName and headless Services can have no ports. They are just DNS names, so any number works.</remarks>
    public ServicePort? Find(string port) => Ports.Count == 0 && int.TryParse(port, CultureInfo.InvariantCulture, out var number)
        ? new("", number, port)
        : Ports.FirstOrDefault(p => p.Name == port || $"{p.Number}" == port);

    /// <summary>The port to connect to. The name of a headless Service leads straight to its pods. Null if no pod has the named target port.</summary>
    public int? Dialed(ServicePort port, ServiceBackends? backends) =>
        !IsHeadless ? port.Number
        : int.TryParse(port.Target, CultureInfo.InvariantCulture, out var target) ? target
        : backends?.Ports.Where(p => p.Name == port.Name).Min(p => (int?)p.Number);

    public override string ToString() => Ports.Count == 0
        ? "none, so the port must be specified by number"
        : string.Join(", ", Ports.Select(p => p.Name.Length > 0 ? $"{p.Name} ({p.Number})" : $"{p.Number}"));
}

/// <summary>What the controller keeps of a Service's EndpointSlices: whether a pod is ready, the pods' ports, and the resource versions.</summary>
internal sealed record ServiceBackends(string Service, bool HasReady, IReadOnlyList<(string Name, int Number)> Ports, string Version)
{
    /// <summary>Reads one slice; null if it belongs to no Service.</summary>
    public static ServiceBackends? Of(V1EndpointSlice slice) => slice.GetLabel("kubernetes.io/service-name") is not { } service ? null : new(
        service,
        (slice.Endpoints ?? []).Any(e => e.Conditions?.Ready != false), // an unknown state counts as ready
        [.. (slice.Ports ?? []).Where(p => p.Port is not null).Select(p => (p.Name ?? "", p.Port!.Value))],
        slice.Metadata.ResourceVersion);

    /// <summary>Joins the slices of one Service; null if there are none.</summary>
    public static ServiceBackends? Join(IReadOnlyList<ServiceBackends> slices) => slices.Count == 0 ? null : new(
        slices[0].Service,
        slices.Any(s => s.HasReady),
        [.. slices.SelectMany(s => s.Ports)],
        Hashing.Hash(string.Join(' ', slices.Select(s => s.Version).Order(StringComparer.Ordinal))));
}
