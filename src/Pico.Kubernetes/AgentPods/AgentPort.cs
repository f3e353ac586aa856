using System.Globalization;
using System.Text.RegularExpressions;
using k8s.Models;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.AgentPods;

/// <summary>Chooses the agent's own port. The agent often starts first, so a port that it shares with the application would crash the application.</summary>
internal static partial class AgentPort
{
    /// <summary>The annotation that sets it.</summary>
    public const string Annotation = PicoNames.Prefix + "agent-port";

    /// <summary>The annotation's other name, which is easily taken for the service's port.</summary>
    public const string ShortAnnotation = PicoNames.Prefix + "port";

    /// <summary>The first port that a sidecar may listen on, since it is not root.</summary>
    public const int FirstUnprivileged = 1024;

    /// <summary>Returns <paramref name="wanted"/> if it is free, else the first free port from <paramref name="usual"/> on. An annotation that is not followed is added to <paramref name="problems"/>.</summary>
    /// <remarks>The <paramref name="forwarded"/> ports are not free either.</remarks>
    public static int Choose(V1Pod pod, int wanted, int usual, NamespaceFacts facts, IEnumerable<int> forwarded, List<string> problems)
    {
        var annotations = pod.Metadata.Annotations ?? new Dictionary<string, string>();
        var served = OfEndpoints(pod, facts, EndpointPort()).ToList();
        var taken = OfContainers(pod, static _ => true).Concat(served).Concat(forwarded.Select(Text)).OfType<string>().ToHashSet(StringComparer.Ordinal);
        if (!taken.Contains(Text(wanted)))
        {
            // The port may be the service's, or may have been chosen to avoid the service's. Only its author knows.
            if (served.Count == 0 && wanted != usual && annotations.ContainsKey(ShortAnnotation) && !annotations.ContainsKey(Annotation))
            {
                problems.Add($"{ShortAnnotation}: sets the agent's own port to {wanted} "
                    + $"(if that is intended, use {Annotation}, and if you meant the service's port, use {PicoNames.Endpoints}: \"NAME/{wanted}\")");
            }

            return wanted;
        }

        var port = Enumerable.Range(usual, ushort.MaxValue - usual + 1).Concat(Enumerable.Range(FirstUnprivileged, usual - FirstUnprivileged)).First(p => !taken.Contains(Text(p)));
        if (Array.Find([Annotation, ShortAnnotation], annotations.ContainsKey) is { } key)
        {
            problems.Add($"{key}: this annotation sets the agent's own port, but {wanted} is used by the application, so the agent listens on {port} "
                + $"(the service's port belongs in {PicoNames.Endpoints}: \"NAME/{wanted}\")");
        }

        return port;
    }

    /// <summary>The TCP ports on which the pod is known to listen.</summary>
    public static HashSet<int> OfApplication(V1Pod pod, NamespaceFacts facts) =>
    [
        .. OfContainers(pod, static port => port.Protocol is null or "TCP").Concat(OfEndpoints(pod, facts, LocalEndpointPort()))
            .Select(text => int.TryParse(text, CultureInfo.InvariantCulture, out var port) ? port : 0),
    ];

    private static IEnumerable<string?> OfContainers(V1Pod pod, Func<V1ContainerPort, bool> counts)
    {
        foreach (var container in PodResources.Containers(pod.Spec))
        {
            foreach (var port in (container.Ports ?? []).Where(counts))
                yield return Text(port.ContainerPort);
            foreach (var probe in (V1Probe?[])[container.StartupProbe, container.LivenessProbe, container.ReadinessProbe])
                yield return probe?.Grpc is { } grpc ? Text(grpc.Port) : (probe?.HttpGet?.Port ?? probe?.TcpSocket?.Port)?.Value;
        }
    }

    private static IEnumerable<string> OfEndpoints(V1Pod pod, NamespaceFacts facts, Regex annotatedPort)
    {
        var endpoints = AnnotationAdvice.MeantEndpoints(pod.Metadata.Annotations ?? new Dictionary<string, string>()) ?? "";
        foreach (var port in annotatedPort.Matches(endpoints).Select(m => m.Groups[1].Value))
            yield return port;
        var podLabels = (pod.Metadata.Labels ?? new Dictionary<string, string>()).AsReadOnly();
        foreach (var endpoint in facts.Endpoints)
        {
            if (endpoint.Spec is { Selector: { } selector, Port: { } port } && LabelSelectors.Matches(selector, podLabels))
                yield return Text(port);
        }
    }

    private static string Text(int port) => port.ToString(CultureInfo.InvariantCulture);

    [GeneratedRegex(@"[/:]([0-9]{1,5})(?=$|[/?,\s])")]
    private static partial Regex EndpointPort();

    [GeneratedRegex(@"/(?:(?:localhost|127\.0\.0\.1|\[::1\]):)?([0-9]{1,5})(?=$|[/?,\s])")]
    private static partial Regex LocalEndpointPort();
}
