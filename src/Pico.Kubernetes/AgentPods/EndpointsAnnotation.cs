using System.Globalization;
using System.Text.RegularExpressions;
using k8s.Models;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.AgentPods;

/// <summary>
/// Translates <see cref="PicoNames.Endpoints"/> into the value that an agent of any version takes: without empty entries, with the pod's namespace
/// in the IDs, and with numbers for the names of its container ports.
/// </summary>
internal static partial class EndpointsAnnotation
{
    /// <summary>The entries of a list. A final comma adds none.</summary>
    public static string[] Split(string endpoints) => endpoints.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Returns the agent's value, and why a port's name could not be resolved, if so. <see cref="ClusterName"/> is left to the caller.</summary>
    public static (string Endpoints, string? Problem) Resolve(string written, V1PodSpec? pod, string @namespace)
    {
        var entries = Array.ConvertAll(Split(written), entry => NamespacePlaceholder.Resolve(entry, @namespace));
        string? problem = null;
        for (var i = 0; i < entries.Length; i++)
        {
            if (WithPortName().Match(entries[i]) is not { Success: true } match)
                continue;
            var name = match.Groups["name"];
            if (NamedPorts(pod).FirstOrDefault(port => port.Name == name.Value) is not { } named)
            {
                // What follows the address may hold a secret, so the message leaves it out.
                problem ??= $"\"{match.Value}\" is not valid: {ExplainUnknown(name.Value, pod)}";
                continue;
            }

            var host = match.Groups["scheme"].Success ? "localhost:" : "";
            var number = named.ContainerPort.ToString(CultureInfo.InvariantCulture);
            entries[i] = entries[i][..name.Index] + host + number + entries[i][match.Length..];
        }

        // A value that needs no translation reaches the agent as it is.
        var isUnchanged = entries.SequenceEqual(written.Split(',', StringSplitOptions.TrimEntries));
        return (isUnchanged ? written : string.Join(',', entries), problem);
    }

    // If two containers use one name, the first counts, as for a Service's targetPort.
    private static IEnumerable<V1ContainerPort> NamedPorts(V1PodSpec? pod) =>
        from container in pod?.Containers is null ? [] : PodResources.Containers(pod)
        from port in container.Ports ?? []
        where port is { Name.Length: > 0, Protocol: null or "TCP" }
        select port;

    private static string ExplainUnknown(string name, V1PodSpec? pod)
    {
        var names = string.Join(", ", NamedPorts(pod).Select(static port => port.Name).Distinct());
        return $"no container has a TCP port named {name}, so specify the port's number{(names.Length > 0 ? $", or one of these names: {names}" : "")}";
    }

    // The schemes http, https and h2 have a default port, so a single word after them is a host.
    [GeneratedRegex(
        @"^[^/?:]+/(?:(?<scheme>(?:tcp|h2c)://)|(?:[a-z0-9]+://)?(?:localhost|127\.0\.0\.1|\[::1\]):)?(?<name>(?=[-0-9]*[a-z])[-a-z0-9]{1,15})(?=$|\?)")]
    private static partial Regex WithPortName();
}
