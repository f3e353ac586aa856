using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;

namespace Pico.Kubernetes.Endpoints.Sidecars;

/// <summary>Writes the controller's annotations on pods with a sidecar. A changed annotation makes the kubelet refresh the pod's volumes at once.</summary>
/// <remarks>
/// A new agent registers anyway if its readiness annotation is not set within 30 s.
/// A copy made by <c>kubectl debug</c> gets requests only if it keeps the pod's labels.
/// </remarks>
internal sealed partial class PodAnnotator(KubeClient client, ClusterView view, ILogger logger)
{
    /// <summary>
    /// Tells the pod's agent whether the other containers are ready. The agent cannot run their probes, and the pod's own condition includes the agent.
    /// A terminating pod's annotation is left unchanged, because its agent keeps serving until another pod's agent takes over.
    /// </summary>
    public async Task WriteReadinessAsync(ObjectKey key, CancellationToken cancellationToken)
    {
        if (view.Pods.Get(key) is not { IsLive: true, ReadyMark: { } written } pod || !view.Releases.Serves(key.Namespace))
            return;
        var verdict = pod.UnreadyContainer is null ? "true" : "false";
        if (verdict != written)
            await SetAsync(pod, PicoNames.Ready, verdict, cancellationToken);
    }

    /// <summary>Sets an annotation, or removes it if <paramref name="value"/> is empty. Returns false if the pod is gone, or may not be changed.</summary>
    public async Task<bool> SetAsync(AgentPod pod, string name, string value, CancellationToken cancellationToken)
    {
        // A null value removes the annotation (RFC 7396). The UID makes the patch fail on a StatefulSet's next pod of the same name.
        var metadata = new JsonObject { ["uid"] = pod.Uid, ["annotations"] = new JsonObject { [name] = value.Length > 0 ? value : null } };
        try
        {
            await client.MergeAsync(ResourceTypes.Pods, pod.Key, null, new JsonObject { ["metadata"] = metadata }, cancellationToken);
            return true;
        }
        catch (KubeApiException e) when (e.IsNotFound)
        {
            return false;
        }
        catch (KubeApiException e) when (e.IsForbidden)
        {
            LogNotAnnotated(pod.Key, e.Message);
            return false;
        }
    }

    [LoggerMessage(6513, LogLevel.Warning,
        "Cannot annotate pod {Pod}, so its agent does not follow the pod's readiness, and can take up to two minutes to see changes: {Reason}")]
    private partial void LogNotAnnotated(ObjectKey pod, string reason);
}
