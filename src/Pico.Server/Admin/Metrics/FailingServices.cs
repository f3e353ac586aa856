using Pico.Core.Tasks;
using Pico.Server.Admin.Fleet;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Metrics;

/// <summary>
/// Finds the customers' and workload clusters' endpoints whose service no agent reaches, by the verdict of the status. That needs the other servers' reports.
/// A server asks for them only while a service fails through one of its own tunnels, and no scrape waits for the answer: the next one uses it.
/// </summary>
internal sealed class FailingServices(AgentHistory history, RouteTable routes, ClusterViews views, EndpointReporter endpoints, TimeProvider time)
{
    /// <summary>How long a verdict is used while its endpoints keep their agents. Reports are large, and a large fleet always has a failing service.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    /// <summary>For this long after a change, each scrape asks again, because reports can lag behind the routes.</summary>
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(10);

    private volatile HashSet<string> _confirmed = [];
    private HashSet<Suspect> _suspects = [];
    private Task _confirming = Task.CompletedTask;
    private long _changedAt;
    private long _askedAt;

    /// <summary>The IDs of the endpoints that fail here now, and failed everywhere when the servers were last asked. Calls must not overlap.</summary>
    public IReadOnlyList<string> Find()
    {
        HashSet<Suspect> suspects = [.. routes.Endpoints.Select(FindSuspect).OfType<Suspect>()];
        if (!suspects.SetEquals(_suspects))
            (_suspects, _changedAt) = (suspects, time.GetTimestamp());
        var confirmed = _confirmed;
        var isDue = _askedAt < _changedAt || time.GetElapsedTime(_changedAt) < Settling || time.GetElapsedTime(_askedAt) >= Lifetime;
        if (suspects.Count == 0)
        {
            _confirmed = [];
        }
        else if (isDue && _confirming.IsCompleted)
        {
            _askedAt = time.GetTimestamp();
            _confirming = BackgroundTask.TryAwaitAsync(Task.Run(() => ConfirmAsync(suspects)), "asking other servers about failing services");
        }

        return [.. suspects.Select(static suspect => suspect.EndpointId).Where(confirmed.Contains)];
    }

    private Suspect? FindSuspect(EndpointUpstreams endpoint)
    {
        var failsHere = false;
        var registrations = 0;
        foreach (var upstream in endpoint.Upstreams)
        {
            failsHere |= upstream is LocalUpstream local && history.FindUnreachable(local) is not null;
            registrations += upstream.Weight;
        }

        return failsHere && routes.Catalog.Find(endpoint.EndpointId).Entry is not null ? new(endpoint.EndpointId, registrations) : null;
    }

    private async Task ConfirmAsync(HashSet<Suspect> suspects)
    {
        var view = (await views.PrepareAsync(CancellationToken.None))();
        _confirmed = [.. suspects.Select(static suspect => suspect.EndpointId).Where(id => FailsEverywhere(id, view))];
    }

    private bool FailsEverywhere(string endpointId, ClusterView cluster)
    {
        if (!routes.TryGet(endpointId, out var endpoint))
            return false;
        foreach (var upstream in endpoint.Upstreams)
        {
            // A server that has not answered may have a healthy replica.
            if (cluster.Others.Unanswered.Contains(upstream.NodeId))
                return false;
        }

        // The status keeps a customer's refuted failure, in order to agree with the controller. It must not raise an alert.
        return endpoints.Snapshot(endpoint, cluster) is { ServiceFailure: not null, IsServiceErrorRefuted: false };
    }

    private sealed record Suspect(string EndpointId, int Registrations);
}
