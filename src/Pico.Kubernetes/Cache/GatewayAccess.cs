using System.Text.Json;
using System.Text.RegularExpressions;
using k8s.Models;
using Pico.Kubernetes.Resources;
using Pico.Options.Endpoints;

namespace Pico.Kubernetes.Cache;

/// <summary>Reads back the <c>access</c> that <c>Gateway</c> gave a pod. During a rollout, it can differ from the resource's.</summary>
internal static partial class GatewayAccess
{
    /// <summary>The pod's rule; <see cref="AccessRule.OfPort"/> if it has none that can be read.</summary>
    public static AccessRule Of(V1Pod pod)
    {
        // A controller of 0.15.0 puts the settings into an annotation.
        var inFile = InFile().Match(pod.GetAnnotation(PicoNames.Prefix + PicoNames.SettingsKey) ?? "");
        var text = inFile.Success
            ? JsonElement.Parse(inFile.Groups[1].Value).ToString()
            : Uri.UnescapeDataString(InCommandLine().Match(AnnotationDrift.EndpointsOf(pod)).Groups[1].Value);
        return AccessRule.TryParse(text, out var rule) ? rule : AccessRule.OfPort;
    }

    /// <summary>True if <paramref name="pod"/> admits a client that <paramref name="spec"/> does not.</summary>
    public static bool IsLooser(AgentPod pod, PicoEndpointSpec spec) =>
        PicoEndpointPolicy.Of(spec).Access is { Restricts: true } wanted && pod.Access.And(wanted) != pod.Access;

    // Matches only valid JSON, because anybody can annotate a pod. The writer escapes '+'.
    [GeneratedRegex(@", access: (""(?:[0-9A-Za-z.:/]|\\u002B)*"")")]
    private static partial Regex InFile();

    [GeneratedRegex("[?&]access=([^&]*)")]
    private static partial Regex InCommandLine();
}
