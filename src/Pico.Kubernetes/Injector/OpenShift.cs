using k8s.Models;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Injector;

/// <summary>
/// Decides which sidecar settings are left to OpenShift. OpenShift assigns a security context constraint (SCC) before injection, and validates the pod again
/// afterwards. All containers must then pass the same SCC, so a sidecar must request nothing that the application's SCC refuses.
/// </summary>
internal static class OpenShift
{
    private const string SccAnnotation = "openshift.io/scc";

    /// <summary>True if the platform is to choose the sidecar's user. Most SCCs refuse an ID outside the namespace's range.</summary>
    public static bool ChoosesUser(V1Pod pod) => HasAdmitted(pod) && pod.GetAnnotation(PicoNames.Prefix + "run-as-user") is null;

    /// <summary>
    /// True if the sidecar must omit its seccomp profile. The SCC <c>anyuid</c> refuses every profile, and <c>restricted-v2</c> sets one for the whole pod.
    /// If an application container already specifies the same profile, the SCC evidently permits it.
    /// </summary>
    public static bool ChoosesSeccomp(V1Pod pod) =>
        HasAdmitted(pod) && !pod.Spec.Containers.Any(c => c.SecurityContext?.SeccompProfile?.Type == SidecarContainer.SeccompProfile);

    private static bool HasAdmitted(V1Pod pod) => pod.GetAnnotation(SccAnnotation) is not null;
}
