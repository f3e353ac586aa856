using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Endpoints.Sidecars;

/// <summary>Writes the controller's annotations on pods with an agent. A changed annotation makes the kubelet refresh the pod's volumes at once.</summary>
/// <remarks>
/// A new agent registers anyway if its readiness annotation is not set within 30 s.
/// A copy made by <c>kubectl debug</c> gets requests only if it keeps the pod's labels.
/// An admission policy can refuse every update of a running pod. <see cref="RunAsync"/> retries such writes, so that they hold up no other pod.
/// </remarks>
internal sealed partial class PodAnnotator(
    KubeClient client, ClusterView view, EventRecorder events, ControllerMetrics metrics, TimeProvider time, ILogger logger) : IDisposable
{
    /// <summary>One policy can refuse thousands of pods, so all of them share five failed retries a second.</summary>
    private static readonly TimeSpan BetweenRetries = TimeSpan.FromMilliseconds(200);

    private readonly ConcurrentDictionary<Annotation, RefusedWrite> _refused = new();
    private readonly WorkQueue<Annotation> _retries = new(time);

    /// <summary>Retries the refused writes until <paramref name="stop"/>.</summary>
    public Task RunAsync(CancellationToken stop) => new Workers<Annotation>(_retries, RetryAsync, static (_, _, _) => { }, time, logger).RunAsync(1, stop);

    /// <summary>
    /// Tells the pod's agent whether the other containers and the readiness gates are ready. The pod's own condition would include the agent.
    /// A terminating pod's annotation is left unchanged, because its agent keeps serving until another pod's agent takes over.
    /// </summary>
    public async Task WriteReadinessAsync(ObjectKey key, CancellationToken cancellationToken)
    {
        if (view.Pods.Get(key) is not { IsLive: true, ReadyMark: { } written } pod || !view.Releases.Serves(key.Namespace))
            return;
        var verdict = pod switch
        {
            { UnreadyContainer: not null } => "false",
            { UnmetGate: not null } => "gated",
            _ => "true",
        };
        await UpdateAsync(pod, PicoNames.Ready, written, verdict, cancellationToken);
    }

    /// <summary>Narrows the <c>access</c> of a running agent of a <c>serviceRef</c> to its resource's. A wider rule needs the rollout.</summary>
    public async Task WriteRestrictionAsync(ObjectKey key, CancellationToken cancellationToken)
    {
        if (view.Pods.Get(key) is not { IsLive: true, Access: { Restriction: { } written } access } pod || FindEndpoint(pod) is not { } endpoint)
            return;
        await UpdateAsync(pod, GatewayAccess.Annotation, written, AgentConfigWriter.RestrictionFor(access, endpoint.Spec), cancellationToken);
    }

    /// <summary>
    /// Sets an annotation, or removes it if <paramref name="value"/> is empty. Returns false if the pod is gone, or if the write is left to a retry.
    /// </summary>
    public async Task<bool> SetAsync(AgentPod pod, string name, string value, CancellationToken cancellationToken)
    {
        var annotation = new Annotation(pod.Key, pod.Uid, name);
        // A pod that has changed may meet the policy now, so it does not wait behind other pods' retries.
        while (_refused.TryGetValue(annotation, out var waiting) && waiting.PodVersion == pod.Version)
        {
            if (_refused.TryUpdate(annotation, waiting with { Value = value }, waiting))
                return false;
        }

        _refused.TryRemove(annotation, out var earlier);
        try
        {
            return await PatchAsync(annotation, value, cancellationToken);
        }
        catch (KubeApiException e) when (e.IsRefusal)
        {
            if (FindPod(annotation) is null)
                return false;
            if (earlier is null)
                LogNotAnnotated(pod.Key, EffectOn(pod), e.Message);
            var reason = earlier?.Reason ?? FirstReason(annotation) ?? e.Message;
            var write = new RefusedWrite(value, pod.Version, reason, Refusals: (earlier?.Refusals ?? 0) + 1);
            _refused[annotation] = write;
            Warn(pod, write);
            _retries.AddAfter(annotation, KubeRetries.Reconciling.Pause(write.Refusals));
            return false;
        }
    }

    /// <summary>Ends the retries for an annotation, because the value that the pod has is right again.</summary>
    public void Withdraw(AgentPod pod, string name) => _refused.TryRemove(new(pod.Key, pod.Uid, name), out _);

    /// <inheritdoc/>
    public void Dispose() => _retries.Dispose();

    private async Task UpdateAsync(AgentPod pod, string name, string written, string wanted, CancellationToken cancellationToken)
    {
        if (wanted == written)
            Withdraw(pod, name);
        else
            await SetAsync(pod, name, wanted, cancellationToken);
    }

    /// <summary>The resource that the pod's agent runs for; null unless it is this release's, and is to be served.</summary>
    private PicoEndpoint? FindEndpoint(AgentPod pod) =>
        Array.Find(view.EndpointPods.EndpointsOf(pod), e => pod.Serves(e) && view.IsOurs(e) && Verdict.Of(e, view.Claims).IsServed);

    private async Task<TimeSpan?> RetryAsync(Annotation annotation, CancellationToken stop)
    {
        if (!_refused.TryGetValue(annotation, out var write))
            return null;
        if (FindPod(annotation) is not { } pod)
        {
            _refused.TryRemove(annotation, out _);
            return null;
        }

        var start = time.GetTimestamp();
        var isWritten = false;
        var isForbidden = false;
        try
        {
            await PatchAsync(annotation, write.Value, stop);
            isWritten = true;
            // A value that was set in the meantime is still to be written.
            return _refused.TryRemove(KeyValuePair.Create(annotation, write)) ? null : TimeSpan.Zero;
        }
        catch (KubeApiException e) when (e.IsRefusal)
        {
            isForbidden = e.IsForbidden;
            _refused.TryUpdate(annotation, write with { Refusals = write.Refusals + 1 }, write);
            Warn(pod, write);
            return KubeRetries.Reconciling.Pause(write.Refusals + 1);
        }
        finally
        {
            // A hand-written Role may deliberately lack this permission, which must not raise an alert.
            var wentWell = isWritten || isForbidden;
            metrics.Reconciled(annotation.Name == PicoNames.ConfigHash ? WorkKind.Namespace : WorkKind.Pod, wentWell, time.GetElapsedTime(start));
            if (!isWritten)
                await Task.Delay(BetweenRetries, time, stop);
        }
    }

    private async Task<bool> PatchAsync(Annotation annotation, string value, CancellationToken cancellationToken)
    {
        // A null value removes the annotation (RFC 7396). The UID makes the patch fail on a StatefulSet's next pod of the same name.
        var metadata = new JsonObject { ["uid"] = annotation.Uid, ["annotations"] = new JsonObject { [annotation.Name] = value.Length > 0 ? value : null } };
        try
        {
            await client.MergeAsync(ResourceTypes.Pods, annotation.Pod, null, new JsonObject { ["metadata"] = metadata }, cancellationToken);
            return true;
        }
        catch (KubeApiException e) when (e.IsNotFound || IsAboutUid(e))
        {
            return false;
        }
    }

    // The API server reports another pod of the same name as an attempt to change an immutable field.
    private static bool IsAboutUid(KubeApiException e) => e.InvalidFields.Contains("metadata.uid");

    /// <summary>Null if the pod has ended or been replaced, or if another release writes the annotation now.</summary>
    private AgentPod? FindPod(Annotation annotation)
    {
        var @namespace = annotation.Pod.Namespace;
        if (view.Pods.Get(annotation.Pod) is not { IsLive: true } pod || pod.Uid != annotation.Uid)
            return null;
        var isOurs = annotation.Name switch
        {
            PicoNames.Ready => view.Releases.Serves(@namespace),
            GatewayAccess.Annotation => FindEndpoint(pod) is not null,
            _ => view.OwnerOfConfigMap(@namespace) == view.Releases.Own,
        };
        return isOurs ? pod : null;
    }

    private string? FirstReason(Annotation annotation)
    {
        var other = annotation with { Name = annotation.Name == PicoNames.Ready ? PicoNames.ConfigHash : PicoNames.Ready };
        return _refused.GetValueOrDefault(other)?.Reason;
    }

    private static string EffectOn(AgentPod pod) => pod.Agent == PicoNames.Gateway
        ? "its agent does not follow changes of spec.access"
        : "its agent does not follow the pod's readiness, and can take up to two minutes to see changes";

    private void Warn(AgentPod pod, RefusedWrite write) => events.Warning(
        EventTarget.Of(pod), "AnnotationRefused",
        $"The controller cannot annotate the pod, so {EffectOn(pod)}. "
        + $"Recreate the pod so that it meets the admission policies, or allow the controller to patch it. Error: {write.Reason}");

    [LoggerMessage(6513, LogLevel.Warning, "Cannot annotate pod {Pod}, so {Effect}: {Reason}")]
    private partial void LogNotAnnotated(ObjectKey pod, string effect, string reason);

    private sealed record Annotation(ObjectKey Pod, string Uid, string Name)
    {
        public override string ToString() => $"Annotation {Name} of pod {Pod}";
    }

    /// <summary>A write that waits for its retry.</summary>
    /// <param name="Value">The value that the annotation should have now.</param>
    /// <param name="PodVersion">The resource version of the pod when it was last patched outside a retry.</param>
    /// <param name="Reason">The pod's first refusal. Later ones may be worded differently, and each wording would become another Event.</param>
    /// <param name="Refusals">How often in a row it was refused.</param>
    private sealed record RefusedWrite(string Value, string PodVersion, string Reason, int Refusals);
}
