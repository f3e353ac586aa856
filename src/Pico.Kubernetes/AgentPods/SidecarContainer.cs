using k8s.Models;
using Pico.Core.Net;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.AgentPods;

/// <summary>Builds the parts common to agent and forwarder containers. Both satisfy the restricted Pod Security Standard.</summary>
internal static class SidecarContainer
{
    /// <summary>The program in the agent's image.</summary>
    public const string Program = "pico-agent";

    /// <summary>Kubernetes mounts the pod's API token here unless the container has another mount at this path. No sidecar needs that token.</summary>
    public const string ApiTokenFolder = "/var/run/secrets/kubernetes.io/serviceaccount";

    /// <summary>The type of the sidecar's seccomp profile.</summary>
    public const string SeccompProfile = "RuntimeDefault";

    private const string TokenFolder = "/var/run/secrets/pico";
    private const string TokenFile = "token";

    /// <summary>A container with its credential, its authorities and its options. It has no arguments or probes yet.</summary>
    /// <param name="layout">The container and volume names.</param>
    /// <param name="settings">The sidecar's settings.</param>
    /// <param name="options">Additional options by name, which override those of <paramref name="settings"/>.</param>
    public static V1Container Create(SidecarLayout layout, SidecarSettings settings, IEnumerable<KeyValuePair<string, string>> options)
    {
        var all = new SortedDictionary<string, string>(StringComparer.Ordinal) { ["token-file"] = $"{TokenFolder}/{TokenFile}" };
        if (settings.ServerName.Length > 0)
            all["server-tls.server-name"] = settings.ServerName;
        foreach (var (name, value) in settings.Options.Concat(options))
            all[name] = value;
        // Disable the HTTP proxy for in-cluster servers.
        // Platforms such as AKS put HTTP_PROXY into every container, and their NO_PROXY lacks the cluster's names.
        if (AreServicesOfARelease(all["server"]))
            all.TryAdd("http-proxy", ProxyChoice.None);
        List<V1VolumeMount> mounts = [Mount(layout.TokenVolume, TokenFolder)];
        if (settings.ServerCa.Length > 0)
        {
            var folder = layout.CaFolder(settings.ServerCa);
            all["server-tls.ca-file"] = $"{folder}/{ServerAuthorities.Key}";
            mounts.Add(Mount(layout.CaVolume, folder));
        }

        return new V1Container
        {
            Name = layout.Container,
            Image = settings.Image,
            ImagePullPolicy = settings.ImagePullPolicy,
            Env = [.. all.Select(o => new V1EnvVar { Name = AgentOptionRules.Variable(o.Key), Value = Literal(o.Value) })],
            Resources = Resources(settings),
            SecurityContext = Security(settings.RunAsUser, settings.NamesSeccomp),
            TerminationMessagePolicy = "FallbackToLogsOnError",
            VolumeMounts = mounts,
        };
    }

    /// <summary>Returns the volumes for the sidecar's token and, if configured, its CA certificates.</summary>
    public static IEnumerable<V1Volume> Volumes(SidecarLayout layout, SidecarSettings settings)
    {
        yield return Token(layout.TokenVolume, settings);
        if (settings.ServerCa.Length > 0)
            yield return ServerAuthorities.Volume(layout.CaVolume, settings.ServerCa, isOptional: true);
    }

    /// <summary>True if each of the comma-separated URLs is a Service of a Pico release in this cluster.</summary>
    public static bool AreServicesOfARelease(string servers) => servers.Split(',', StringSplitOptions.TrimEntries).All(IsServiceOfARelease);

    public static V1VolumeMount Mount(string volume, string folder) => new() { Name = volume, MountPath = folder, ReadOnlyProperty = true };

    /// <summary>
    /// Returns the token volume.
    /// It holds either a ServiceAccount token for the server's audience, which the kubelet renews, or a Secret that may not exist yet.
    /// </summary>
    private static V1Volume Token(string name, SidecarSettings settings) => new()
    {
        Name = name,
        Secret = settings.TokenSecret.Length == 0 ? null : new V1SecretVolumeSource
        {
            SecretName = settings.TokenSecret,
            Optional = true,
            Items = [new V1KeyToPath { Key = PicoNames.TokenKey, Path = TokenFile }],
        },
        Projected = settings.TokenSecret.Length > 0 ? null : new V1ProjectedVolumeSource
        {
            Sources =
            [
                new V1VolumeProjection
                {
                    ServiceAccountToken = new V1ServiceAccountTokenProjection
                    {
                        Audience = settings.TokenAudience,
                        ExpirationSeconds = (long)settings.TokenLifetime.TotalSeconds,
                        Path = TokenFile,
                    },
                },
            ],
        },
    };

    // Matches URLs such as ws://pico-upstream.pico.svc.cluster.local:8001. Any other server may need the HTTP proxy.
    private static bool IsServiceOfARelease(string server) =>
        Uri.TryCreate(server, UriKind.Absolute, out var url) && url.Host.Split('.') is [var service, _, "svc", ..]
        && service.Split('-') is [_, .., "upstream" or "proxy"];

    // $(NAME) in a value would be replaced by Kubernetes.
    private static string Literal(string value) => value.Replace("$(", "$$(", StringComparison.Ordinal);

    private static V1SecurityContext Security(int user, bool namesSeccomp) => new()
    {
        AllowPrivilegeEscalation = false,
        ReadOnlyRootFilesystem = true,
        RunAsNonRoot = true,
        RunAsUser = user == 0 ? null : user,
        RunAsGroup = user == 0 ? null : user,
        Capabilities = new V1Capabilities { Drop = ["ALL"] },
        SeccompProfile = namesSeccomp ? new V1SeccompProfile { Type = SeccompProfile } : null,
    };

    private static V1ResourceRequirements Resources(SidecarSettings settings)
    {
        return new V1ResourceRequirements
        {
            Requests = Quantities(settings.CpuRequest, settings.MemoryRequest),
            Limits = Quantities(settings.CpuLimit, settings.MemoryLimit),
        };

        static Dictionary<string, ResourceQuantity>? Quantities(string cpu, string memory)
        {
            var quantities = new Dictionary<string, ResourceQuantity>(StringComparer.Ordinal);
            if (cpu.Length > 0)
                quantities["cpu"] = new ResourceQuantity(cpu);
            if (memory.Length > 0)
                quantities["memory"] = new ResourceQuantity(memory);
            return quantities.Count > 0 ? quantities : null;
        }
    }
}
