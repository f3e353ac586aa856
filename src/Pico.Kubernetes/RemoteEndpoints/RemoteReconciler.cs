using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.RemoteEndpoints;

/// <summary>One remote PicoEndpoint: (1) remove what is no longer wanted, (2) check that it can be served, (3) keep its Service, (4) write the status if it differs.</summary>
internal sealed class RemoteReconciler(KubeClient client, ClusterView view, ServiceReconciler services, EventRecorder events, ControllerOptions options, TimeProvider time)
{
    private const double ShortestRetrySeconds = 0.5;
    private const double LongestRetrySeconds = 60;
    private static readonly TimeSpan UntilCached = TimeSpan.FromSeconds(1);

    // The last write and the version that it changed. It is not repeated while the cache still shows that version.
    private readonly ConcurrentDictionary<ObjectKey, (string Version, PicoEndpointStatus Status)> _written = new();

    /// <summary>Makes it so, also for a resource that is gone or no longer remote; gives when to look again.</summary>
    public async Task<TimeSpan?> ReconcileAsync(ObjectKey key, CancellationToken stop)
    {
        var (endpoint, remote, isHome) = (view.Endpoints.Get(key), view.Remote, key.Namespace == options.Namespace);
        if (_written.TryGetValue(key, out var last) && last.Version != endpoint?.Metadata.ResourceVersion)
            _written.TryRemove(key, out _);
        var obstacle = remote.Obstacle;
        if (isHome && obstacle is null // 1.
            && (!remote.Synced.IsCompleted || await services.RemoveUnwantedAsync(key, endpoint, stop)
                || await services.DisconnectStrayAsync(key, endpoint, stop)))
        {
            return UntilCached;
        }

        if (endpoint is not { IsRemote: true, Metadata.DeletionTimestamp: null } || !view.IsOurs(endpoint))
            return null;
        try
        {
            if (await ProgramAsync(endpoint, obstacle, stop) is not { } status)
                return UntilCached;
            status.Release = isHome ? view.Releases.Own : null;
            status.Claim = view.Claims.NextRecord(endpoint, client.ServerTime);
            await WriteAsync(endpoint, status, stop); // 4.
            // Nothing tells when a permission or a quota changes. The pause grows with the age of the failure.
            return status.Conditions!.First(c => c.Type == StatusWriter.Programmed) is { Reason: Programming.Refused or Programming.NoFreePort } failure
                ? TimeSpan.FromSeconds(Math.Clamp((time.GetUtcNow() - new DateTimeOffset(failure.LastTransitionTime)).TotalSeconds, ShortestRetrySeconds, LongestRetrySeconds))
                : null;
        }
        catch (KubeApiException e) when (e.IsConflict || e.IsMissingObject)
        {
            return UntilCached;
        }
    }

    /// <summary>Null until the servers have been asked: what the last leader found stands meanwhile.</summary>
    private async Task<PicoEndpointStatus?> ProgramAsync(PicoEndpoint endpoint, Programming? obstacle, CancellationToken stop)
    {
        // 2. A resource that is not accepted keeps its Service and so its address, but the servers close the port.
        var verdict = view.Remote.HasServers ? Verdict.Of(endpoint, view.Claims) : Verdict.NoServers;
        var survey = view.Remote.Survey;
        if (!verdict.IsAccepted)
            return Unserved(Programming.Of(verdict), null);
        if (obstacle is not null)
            return Unserved(obstacle, view.Remote.IsEnabled ? endpoint.Status?.TargetPort : null);
        if (survey.State is not { } servers)
            return null;
        var (programming, port) = await services.ReconcileAsync(endpoint, servers, stop); // 3.
        var id = endpoint.Spec.EndpointId!;
        var found = new RemoteStatus(programming, port, servers, survey.Of(id)) { Cluster = view.Claims.ClusterOf(id) };
        return found.Write(endpoint, verdict, options.UrlTemplate, time.GetUtcNow());

        PicoEndpointStatus Unserved(Programming why, int? keptPort)
        {
            var status = StatusWriter.Write(endpoint, verdict, why, EndpointReadiness.NotProgrammed(why, 0), options.UrlTemplate, time.GetUtcNow());
            status.TargetPort = keptPort;
            return status;
        }
    }

    private async Task WriteAsync(PicoEndpoint endpoint, PicoEndpointStatus status, CancellationToken stop)
    {
        if (!StatusWriter.Differs(_written.TryGetValue(endpoint.Key, out var last) ? last.Status : endpoint.Status, status))
            return;
        // The status opens a port, so it must not land on a newer spec or on a successor with the same name.
        var patch = StatusWriter.Patch(status);
        patch["metadata"] = new JsonObject { ["resourceVersion"] = endpoint.Metadata.ResourceVersion };
        await client.MergeAsync(ResourceTypes.PicoEndpoints, endpoint.Key, "status", patch, stop);
        _written[endpoint.Key] = (endpoint.Metadata.ResourceVersion, status);
        if (EndpointMetadata.CustomerOf(endpoint) is null) // else the customer gets the Events
            Tell(endpoint, status);
    }

    // Resources come by the thousand, so the usual steps of a new one get no Event.
    private void Tell(PicoEndpoint endpoint, PicoEndpointStatus status)
    {
        var ready = status.Conditions!.First(c => c.Type == StatusWriter.Ready);
        var before = endpoint.Status?.Conditions?.FirstOrDefault(c => c.Type == StatusWriter.Ready);
        if (before?.Reason == ready.Reason)
            return;
        var cause = status.Conditions!.FirstOrDefault(c => c.Status != "True");
        if (cause is null)
            events.Normal(EventTarget.Of(endpoint), ready.Type, ready.Message);
        else if (cause.Type != StatusWriter.Ready || before?.Status == "True")
            events.Warning(EventTarget.Of(endpoint), cause.Reason, cause.Message);
    }
}
