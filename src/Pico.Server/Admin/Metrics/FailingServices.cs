using Microsoft.Extensions.Logging;
using Pico.Server.Admin.Fleet;
using Pico.Server.Admin.Status;
using Pico.Server.Auth.Ownership;
using Pico.Server.Upstreams;
using Pico.Tunnel;

namespace Pico.Server.Admin.Metrics;

/// <summary>
/// Finds the customers' and workload clusters' endpoints whose service no agent reaches, by the verdict of the status. That needs the other servers' reports.
/// A server asks for them only while a service fails through one of its own tunnels, and no scrape waits for the answer: the next one uses it.
/// </summary>
internal sealed class FailingServices(
    EndpointEntries entries, AgentHistory history, RouteTable routes, ClusterViews views, EndpointReporter endpoints, ILogger<FailingServices> logger)
{
    private volatile HashSet<string> _confirmed = [];
    private Task _confirming = Task.CompletedTask;

    /// <summary>The IDs of the endpoints that fail here now, and failed everywhere at the previous call. Calls must not overlap.</summary>
    public IReadOnlyList<string> Find()
    {
        HashSet<string> suspects = [.. routes.Endpoints.Where(IsSuspect).Select(static endpoint => endpoint.EndpointId)];
        var confirmed = _confirmed;
        if (suspects.Count == 0)
            _confirmed = [];
        else if (_confirming.IsCompleted)
            _confirming = Task.Run(() => ConfirmAsync(suspects)).LogFaultAsync(logger, "asking other servers about failing services");
        return [.. suspects.Where(confirmed.Contains)];
    }

    private bool IsSuspect(EndpointUpstreams endpoint)
    {
        foreach (var upstream in endpoint.Upstreams)
        {
            if (upstream is LocalUpstream local && history.FindUnreachable(local) is not null)
                return entries.Find(endpoint.EndpointId).Endpoint is not null;
        }

        return false;
    }

    private async Task ConfirmAsync(HashSet<string> suspects)
    {
        var view = (await views.PrepareAsync(CancellationToken.None))();
        _confirmed = [.. suspects.Where(id => FailsEverywhere(id, view))];
    }

    private bool FailsEverywhere(string endpointId, ClusterView view)
    {
        if (!routes.TryGet(endpointId, out var endpoint))
            return false;
        foreach (var upstream in endpoint.Upstreams)
        {
            // A server that has not answered may have a healthy replica.
            if (view.Others.Unanswered.Contains(upstream.NodeId))
                return false;
        }

        return endpoints.Look(endpoint, view).ServiceFailure is not null;
    }
}
