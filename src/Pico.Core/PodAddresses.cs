using System.Net;

namespace Pico.Core;

/// <summary>The addresses of an agent's pod. Like <see cref="SidecarShutdown"/>, they are a fact of the pod rather than an option.</summary>
public static class PodAddresses
{
    /// <summary>The environment variable that Kubernetes fills from <c>status.podIPs</c>.</summary>
    public const string Variable = "_PICO_POD_IPS";

    /// <summary>Parses the variable's comma-separated value. Returns no address outside a pod, where it is not set.</summary>
    public static IPAddress[] Parse(string? value) =>
        [.. (value ?? "").Split(',').Select(text => IPAddress.TryParse(text, out var address) ? address : null).OfType<IPAddress>()];
}
