using System.Globalization;
using k8s.Models;
using Pico.Core.Addresses;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.Injector;

/// <summary>
/// The sidecar of <see cref="ForwardAnnotation"/>: <c>pico-agent forward</c> with a token for the clients' audience. It listens on loopback only, so the
/// kubelet probes it by a command, which also works in a mesh.
/// </summary>
internal static class ForwardSidecar
{
    // This exceeds the probe command's own 10 s time-out, so that the command can report the cause.
    private const int ProbeTimeoutSeconds = 15;

    // Liveness probes are rare because each starts a process, which costs more than all else that an idle sidecar does.
    private const int LivenessPeriodSeconds = 90;

    private static readonly string[] OwnSettings = ["agent-port", "run-as-user", "cpu-request", "cpu-limit", "memory-request", "memory-limit"];

    /// <summary>Returns the annotations that apply to a pod with only a forwarder. Every other setting gets a message in <paramref name="problems"/>.</summary>
    public static Dictionary<string, string> OwnAnnotations(IDictionary<string, string> annotations, List<string> problems)
    {
        var settings = annotations.Where(a => AnnotationReader.IsSetting(a.Key)).OrderBy(a => a.Key, StringComparer.Ordinal)
            .ToLookup(a => a.Key[PicoNames.Prefix.Length..] is var name && (OwnSettings.Contains(name) || IsOfLog(name)));
        problems.AddRange(settings[false].Select(a => $"{a.Key}: the pod has no agent, and the sidecar for {ForwardAnnotation.Name} has no such setting"));
        return settings[true].ToDictionary();
    }

    /// <summary>Returns the forwarder's settings. Annotations cannot choose its image, server or token, so only this Helm release sees the token.</summary>
    public static SidecarSettings Settings(SidecarSettings annotated, AgentTemplate template) => annotated with
    {
        Image = template.Image,
        ImagePullPolicy = template.ImagePullPolicy,
        TokenSecret = "",
        TokenAudience = template.ClientAudience,
        ServerCa = template.ProxyCa,
        ServerName = template.ProxyName,
        StartsFirst = true,
        Options = annotated.Options.Where(o => IsOfLog(o.Key)).Append(new("server", template.ProxyUrl)).ToDictionary(),
    };

    /// <summary>
    /// Adds the sidecar, its volumes and the pod's label. It precedes the application's init containers, so they can use the ports too.
    /// </summary>
    /// <remarks><paramref name="newKey"/> creates the secret for <c>ports-key</c>, and is called only if the pod asks for <c>PORT=*</c>.</remarks>
    public static void Add(JsonPatch patch, V1Pod pod, SidecarSettings settings, List<ForwardedPort> ports, Func<string> newKey)
    {
        var layout = SidecarLayout.Forwarder;
        patch.AddMember(["metadata", "labels"], PicoNames.Forwarder, PicoNames.Sidecar);
        foreach (var volume in SidecarContainer.Volumes(layout, settings))
            patch.AddItem(["spec", "volumes"], volume);
        var address = string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{settings.Port}");
        var sidecar = SidecarContainer.Create(layout, settings, [new("probe-addr", address)]);
        sidecar.Args = ["forward", .. ports.Select(ForwardAnnotation.Write)];
        sidecar.VolumeMounts.Add(SidecarContainer.Mount(layout.TokenVolume, SidecarContainer.ApiTokenFolder));
        if (ports.Exists(port => port.IsForAll))
            ForwardTargets.Add(patch, pod, sidecar, address, newKey());
        // While no server is reachable, the forwarder fails an occasional probe so that the kubelet records an Event. It never fails two in a row.
        sidecar.StartupProbe = Probe(period: 1, failures: 60);
        sidecar.LivenessProbe = Probe(LivenessPeriodSeconds, failures: 3);
        sidecar.RestartPolicy = "Always";
        patch.AddItem(["spec", "initContainers"], sidecar, ServiceMesh.AfterProxy(pod.Spec.InitContainers ?? []));

        V1Probe Probe(int period, int failures) => new()
        {
            Exec = new() { Command = [SidecarContainer.Program, "probe", "--ready", "--bind-addr", address] },
            PeriodSeconds = period,
            TimeoutSeconds = ProbeTimeoutSeconds,
            FailureThreshold = failures,
        };
    }

    private static bool IsOfLog(string option) => option.StartsWith("log.", StringComparison.Ordinal);
}
