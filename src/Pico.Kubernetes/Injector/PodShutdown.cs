using k8s.Models;
using Pico.Core;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.Injector;

/// <summary>
/// Divides a pod's termination between its agent and its application. The kubelet counts a preStop hook against the pod's grace period,
/// so that period grows by what Pico's hook can take. The application keeps all the time that it has asked for.
/// </summary>
/// <param name="TerminationSeconds">The pod's <c>terminationGracePeriodSeconds</c> with its agent.</param>
/// <param name="DrainSeconds">How long the agent drains, unless the pod has the annotation <c>grace-period</c>.</param>
/// <param name="StreamSeconds">How long the agent keeps its open streams for the application to end them; null if it cuts them when its drain ends.</param>
internal sealed record PodShutdown(long TerminationSeconds, long DrainSeconds, long? StreamSeconds)
{
    private const long DefaultTerminationSeconds = 30;
    private const long MaxHoldSeconds = 10;

    // The agent delivers the application's last bytes in this time, before the kubelet ends what is left.
    private const long ReserveSeconds = 5;

    /// <summary>Plans the termination of <paramref name="pod"/>, which has no agent yet.</summary>
    public static PodShutdown Plan(V1PodSpec pod, SidecarSettings settings, AgentTemplate template)
    {
        var own = TerminationSecondsOf(pod);
        var holds = settings.HoldsStop && pod.Containers.Any(container => container.Lifecycle?.PreStop is null);
        var isAnnotated = Duration.TryParse(settings.Options.GetValueOrDefault("grace-period"), out var annotated);
        var drain = isAnnotated ? (long)Math.Ceiling(annotated.TotalSeconds) : UsualDrainSeconds(own, holds, template);
        // Without a grace period, the kubelet runs no hook.
        var added = holds && own > 0 ? Math.Min(drain + ReserveSeconds, long.MaxValue - own) : 0;
        var streams = Math.Min(own + added - ReserveSeconds, TokenLifetime.LongestEndSeconds);
        var keepsStreams = !isAnnotated && template.HasProbeCommand && streams >= drain;
        return new(own + added, drain, keepsStreams ? streams : null);
    }

    /// <summary>The time after which the kubelet kills the pod's containers.</summary>
    public static long TerminationSecondsOf(V1PodSpec pod) => pod.TerminationGracePeriodSeconds ?? DefaultTerminationSeconds;

    // A drain that holds back the application's SIGTERM delays every rollout, so it is short. The default for all agents can only shorten a drain.
    private static long UsualDrainSeconds(long termination, bool holds, AgentTemplate template)
    {
        var longest = Math.Max(1, holds ? Math.Min(termination / 4, MaxHoldSeconds) : termination - ReserveSeconds);
        return Math.Min(longest, AgentDefaults.GraceSeconds(template) ?? longest);
    }
}
