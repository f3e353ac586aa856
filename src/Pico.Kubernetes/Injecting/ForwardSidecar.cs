using System.Globalization;
using k8s.Models;
using Pico.Kubernetes.Resources;
using Pico.Options.Addresses;

namespace Pico.Kubernetes.Injecting;

/// <summary>
/// The sidecar of <see cref="ForwardAnnotation"/>: <c>pico-agent forward</c> with a token for the clients' audience. It listens on loopback only, so the
/// kubelet probes it by a command, which also works in a mesh.
/// </summary>
internal static class ForwardSidecar
{
    // The probe gives up by itself after 10 s, and says why.
    private const int ProbeTimeoutSeconds = 15;

    // Each probe makes the container runtime start a process, which costs more than all else that an idle sidecar does.
    private const int LivenessPeriodSeconds = 90;

    // The ports close when the hook ends. So only the kubelet is to cut it short, at the end of the pod's grace period.
    private const string LongestDrain = "7d";

    private static readonly string[] OwnSettings = ["agent-port", "run-as-user", "cpu-request", "cpu-limit", "memory-request", "memory-limit"];

    /// <summary>The annotations that count in a pod without an agent. Each other one gets a message in <paramref name="problems"/>.</summary>
    public static Dictionary<string, string> OwnAnnotations(IDictionary<string, string> annotations, List<string> problems)
    {
        var settings = annotations.Where(a => AnnotationReader.IsSetting(a.Key)).OrderBy(a => a.Key, StringComparer.Ordinal)
            .ToLookup(a => a.Key[PicoNames.Prefix.Length..] is var name && (OwnSettings.Contains(name) || IsOfLog(name)));
        problems.AddRange(settings[false].Select(a => $"{a.Key}: the pod has no agent, and the sidecar of {ForwardAnnotation.Name} has no such setting"));
        return settings[true].ToDictionary();
    }

    /// <summary>The pod's settings for this sidecar. No annotation chooses its program, server or token, so only this release sees the token.</summary>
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

    /// <summary>Adds the container, its volumes and the pod's label. It stands first, so that the pod's init containers have the ports too.</summary>
    /// <remarks><paramref name="newKey"/> is asked only for <c>PORT=*</c>.</remarks>
    public static void Add(JsonPatch patch, V1Pod pod, SidecarSettings settings, List<ForwardedPort> ports, bool isNative, Func<string> newKey)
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
        // While no server can be reached, a probe fails now and then to make an Event, but never the next one.
        sidecar.StartupProbe = Probe(period: 1, failures: 60);
        sidecar.LivenessProbe = Probe(LivenessPeriodSeconds, failures: 3);
        if (isNative)
        {
            sidecar.RestartPolicy = "Always";
            patch.AddItem(["spec", "initContainers"], sidecar, ServiceMesh.AfterProxy(pod.Spec.InitContainers ?? []));
            return;
        }

        // The kubelet starts plain containers in their order, each after the hook of the one before.
        sidecar.Lifecycle = new() { PostStart = new() { Exec = Command("probe") }, PreStop = new() { Exec = Command("drain", "--timeout", LongestDrain) } };
        patch.AddItem(["spec", "containers"], sidecar, index: 0);

        V1ExecAction Command(params string[] words) => new() { Command = [SidecarContainer.Program, .. words, "--bind-addr", address] };

        V1Probe Probe(int period, int failures) =>
            new() { Exec = Command("probe", "--ready"), PeriodSeconds = period, TimeoutSeconds = ProbeTimeoutSeconds, FailureThreshold = failures };
    }

    private static bool IsOfLog(string option) => option.StartsWith("log.", StringComparison.Ordinal);
}
