using System.Text.RegularExpressions;
using k8s.Models;
using Pico.Core.Endpoints;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Cache;

/// <summary>The <c>access</c> of one agent of a <c>serviceRef</c>. During a rollout, it can differ from the resource's.</summary>
/// <param name="EndpointId">The ID that the agent was started with.</param>
/// <param name="Initial">The rule that it was started with; <see cref="AccessRule.OfPort"/> if it has none that can be read.</param>
/// <param name="Restriction">The annotation <see cref="Annotation"/>; empty if there is none, null if the agent does not read it.</param>
internal sealed partial record GatewayAccess(string EndpointId, AccessRule Initial, string? Restriction)
{
    /// <summary>The pod's annotation that narrows the rule of a running agent. The agent reads it as its endpoints file.</summary>
    public const string Annotation = PicoNames.Prefix + "restriction";

    /// <summary>That file's name in the pod's downward API volume.</summary>
    public const string File = "restriction.yaml";

    /// <summary>Reads back what <c>Gateway</c> and the controller gave a pod.</summary>
    public static GatewayAccess Of(V1Pod pod)
    {
        var endpoint = AnnotationDrift.EndpointsOf(pod);
        var text = Uri.UnescapeDataString(InCommandLine().Match(endpoint).Groups[1].Value);
        var initial = AccessRule.TryParse(text, out var rule) ? rule : AccessRule.OfPort;
        return new(endpoint.Split('/')[0], initial, AgentPod.ReadAnnotationFile(pod, File, Annotation));
    }

    /// <summary>True if the agent was started with a rule that admits a client that <paramref name="spec"/> does not.</summary>
    public bool IsLooserThan(PicoEndpointSpec spec) => PicoEndpointPolicy.Of(spec).Access is { Restricts: true } wanted && Initial.And(wanted) != Initial;

    [GeneratedRegex("[?&]access=([^&]*)")]
    private static partial Regex InCommandLine();
}
