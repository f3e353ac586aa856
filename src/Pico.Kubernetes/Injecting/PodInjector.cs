using System.Globalization;
using System.Text.Json.Nodes;
using k8s.Models;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;

namespace Pico.Kubernetes.Injecting;

/// <summary>
/// Pod in, JSON Patch out: no clock, no API server. (1) Leave alone what does not ask, is settled or cannot be granted. (2) Read the annotations,
/// and fit the agent to the pod and its namespace. (3) Add
/// the volumes: credential, the namespace's endpoints, the pod's labels. (4) Add the agent: a sidecar container where the API server has them, else one
/// container more. (5) Let the application's containers wait at their end until the agent has drained. (6) Mark the pod.
/// </summary>
/// <param name="template">What agents are like.</param>
/// <param name="policy">Which pods get one.</param>
/// <param name="rules">The agent's options.</param>
/// <param name="newKey">Makes a random key for each pod.</param>
internal sealed class PodInjector(AgentTemplate template, InjectionPolicy policy, AgentOptionRules rules, Func<string> newKey)
{
    private const string EndpointsVolume = "pico-endpoints";
    private const string PodVolume = "pico-pod";
    private const string EndpointsFolder = "/etc/pico/endpoints";
    private const string PodFolder = "/etc/pico/pod";
    private const string ApiTokenFolder = "/var/run/secrets/kubernetes.io/serviceaccount";
    private const string LabelsFile = "labels";
    private const string DefaultContainer = "kubectl.kubernetes.io/default-container";

    // All annotations of a pod together may have 256 KiB; what is wrong repeats what was given.
    private const int MaxProblems = 4096;

    // Until the kubelet ends what is left.
    private static readonly TimeSpan DefaultTermination = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Reserve = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxHold = TimeSpan.FromSeconds(10);

    private readonly AnnotationReader _annotations = new(template, rules);

    /// <summary>True if an injected agent may have a volume of that name.</summary>
    public static bool IsAgentVolume(string name) => name is EndpointsVolume or PodVolume or AgentContainer.TokenVolume or ServerAuthorities.VolumeName;

    /// <summary>What to do with a pod that is being created.</summary>
    public InjectionResult Inject(JsonObject document, string @namespace, ServerVersion version, NamespaceFacts? facts = null)
    {
        var pod = KubeJson.Deserialize<V1Pod>(document.ToJsonString());
        var wish = InjectionWish.Of(pod);
        if (!wish.Asks || InjectionPolicy.IsSettled(pod)) // 1.
            return InjectionResult.NotAsked;
        if (policy.Obstacle(@namespace, wish, (pod.Metadata.OwnerReferences ?? []).Any(o => o.Kind == "Job"), version) is { } obstacle)
            return new InjectionResult(InjectionOutcome.Skipped, null, [obstacle.Text], obstacle.Reason);

        var problems = new List<string>();
        var settings = _annotations.Read(pod.Metadata.Annotations ?? new Dictionary<string, string>(), problems); // 2.
        facts ??= NamespaceFacts.None;
        settings = Fit(settings, pod, facts, problems);
        var patch = new JsonPatch((JsonObject)document.DeepClone());
        if (AgentResources.Shortage(settings, pod.Spec, facts) is { } shortage)
        {
            patch.AddMember(["metadata", "annotations"], InjectionWish.Skipped, shortage.Text);
            return new InjectionResult(InjectionOutcome.Skipped, patch.Operations, [shortage.Text], shortage.Reason);
        }

        AddVolumes(patch, settings); // 3.
        var key = newKey();
        AddAgent(patch, pod, settings, key, version.HasNativeSidecars); // 4.
        AddPullSecrets(patch, pod);
        if (settings.HoldsStop)
            HoldStop(patch, pod, settings.Port, key); // 5.
        Mark(patch, pod, problems); // 6.
        return new InjectionResult(InjectionOutcome.Injected, patch.Operations, problems);
    }

    private SidecarSettings Fit(SidecarSettings settings, V1Pod pod, NamespaceFacts facts, List<string> problems) => AgentResources.Fit(settings, pod.Spec, facts) with
    {
        Port = AgentPort.Choose(pod, settings.Port, template.Port, facts, problems),
        RunAsUser = User(pod, settings.RunAsUser),
    };

    private static int User(V1Pod pod, int wanted)
    {
        // OpenShift has marked the pod by now, and refuses IDs outside the namespace's range.
        if (pod.Metadata.Annotations is { } annotations && annotations.ContainsKey("openshift.io/scc") && !annotations.ContainsKey(PicoNames.Prefix + "run-as-user"))
            wanted = 0;
        // Without an ID the agent inherits the pod's, and the kubelet does not start it as root.
        return wanted == 0 && pod.Spec.SecurityContext?.RunAsUser == 0 ? AgentTemplate.ImageUser : wanted;
    }

    // A drain that holds back the application's SIGTERM uses up the application's time, so it gets a quarter of that at most.
    private static long GraceSeconds(V1PodSpec pod, SidecarSettings settings)
    {
        var termination = pod.TerminationGracePeriodSeconds ?? DefaultTermination.TotalSeconds;
        var holds = settings.HoldsStop && pod.Containers.Any(c => c.Lifecycle?.PreStop is null);
        return (long)Math.Max(1, holds ? Math.Min(termination / 4, MaxHold.TotalSeconds) : termination - Reserve.TotalSeconds);
    }

    private void AddPullSecrets(JsonPatch patch, V1Pod pod)
    {
        foreach (var name in template.ImagePullSecrets.Except((pod.Spec.ImagePullSecrets ?? []).Select(s => s.Name), StringComparer.Ordinal))
            patch.AddItem(["spec", "imagePullSecrets"], new V1LocalObjectReference { Name = name });
    }

    private void AddVolumes(JsonPatch patch, SidecarSettings settings)
    {
        foreach (var volume in AgentContainer.Volumes(settings, template))
            patch.AddItem(["spec", "volumes"], volume);
        patch.AddItem(["spec", "volumes"], new V1Volume
        {
            Name = EndpointsVolume,
            ConfigMap = new V1ConfigMapVolumeSource { Name = PicoNames.ConfigMap, Optional = true },
        });
        patch.AddItem(["spec", "volumes"], new V1Volume
        {
            Name = PodVolume,
            DownwardAPI = new V1DownwardAPIVolumeSource
            {
                Items = [new V1DownwardAPIVolumeFile { Path = LabelsFile, FieldRef = new V1ObjectFieldSelector { FieldPath = "metadata.labels" } }],
            },
        });
    }

    private static void AddAgent(JsonPatch patch, V1Pod pod, SidecarSettings settings, string key, bool isNative)
    {
        var options = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["endpoints-file"] = $"{EndpointsFolder}/{PicoNames.ConfigMapKey}",
            ["pod-labels-file"] = $"{PodFolder}/{LabelsFile}",
            ["drain-key"] = key,
        };
        if (!settings.Options.ContainsKey("grace-period"))
            options["grace-period"] = string.Create(CultureInfo.InvariantCulture, $"{GraceSeconds(pod.Spec, settings)}s");
        var agent = AgentContainer.Create(settings, options);
        agent.VolumeMounts.Add(new V1VolumeMount { Name = EndpointsVolume, MountPath = EndpointsFolder, ReadOnlyProperty = true });
        agent.VolumeMounts.Add(new V1VolumeMount { Name = PodVolume, MountPath = PodFolder, ReadOnlyProperty = true });
        // Kubernetes puts the pod's token for its API into every container that has nothing at this path. The agent needs none.
        agent.VolumeMounts.Add(new V1VolumeMount { Name = PodVolume, MountPath = ApiTokenFolder, ReadOnlyProperty = true });
        if (isNative)
            agent.RestartPolicy = "Always";
        patch.AddItem(isNative ? ["spec", "initContainers"] : ["spec", "containers"], agent);
    }

    /// <summary>
    /// The kubelet asks the agent, at its port, to drain, and ends a container only when that is answered. A container with a hook of its own keeps that.
    /// </summary>
    private static void HoldStop(JsonPatch patch, V1Pod pod, int port, string key)
    {
        var hook = JsonNode.Parse(KubeJson.Serialize(new V1LifecycleHandler { HttpGet = new V1HTTPGetAction { Path = $"/drain/{key}", Port = port } }))!;
        for (var i = 0; i < pod.Spec.Containers.Count; i++)
            patch.AddMember(["spec", "containers", i.ToString(CultureInfo.InvariantCulture), "lifecycle"], "preStop", hook);
    }

    private static void Mark(JsonPatch patch, V1Pod pod, List<string> problems)
    {
        patch.AddMember(["metadata", "labels"], PicoNames.Agent, PicoNames.Sidecar);
        patch.AddMember(["metadata", "annotations"], DefaultContainer, pod.Spec.Containers[0].Name);
        if (problems.Count == 0)
            return;
        var all = string.Join("; ", problems);
        patch.AddMember(["metadata", "annotations"], PicoNames.Problems, all.Length > MaxProblems ? all[..MaxProblems] + " …" : all);
    }
}
