using k8s.Models;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.RemoteEndpoints;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Model;

namespace Pico.Kubernetes.Customers;

/// <summary>
/// Reconciles one PicoCustomer: (1) check that this release serves it, (2) update its PicoEndpoints, (3) write the status if it differs,
/// (4) record Events for state changes. The servers read the record themselves, so they admit and disconnect agents without the controller.
/// </summary>
internal sealed class CustomerReconciler(KubeClient client, ClusterView view, CustomerEndpoints endpoints, EventRecorder events, TimeProvider time)
{
    private static readonly TimeSpan UntilCached = TimeSpan.FromSeconds(1);

    // A refused write is retried periodically, because no event signals a changed permission or quota.
    private static readonly TimeSpan AfterRefusal = TimeSpan.FromSeconds(30);

    // A credential that expires later than this gets no timer, since every resource is reconciled much sooner anyway. A timer also cannot wait for months.
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(1);

    /// <summary>Reconciles the resource. Returns the delay before the next run, or null if none is needed.</summary>
    public async Task<TimeSpan?> ReconcileAsync(ObjectKey key, CancellationToken stop)
    {
        if (view.Customers.Resources.Get(key) is not { } customer || view.Releases.OwnerOfRemote(key.Namespace, customer.Status?.Release) != view.Releases.Own)
            return null;
        try
        {
            var began = time.GetUtcNow();
            var obstacle = FindObstacle(key); // 1.
            var status = obstacle is null ? await ServeAsync(customer, stop) : CustomerFindings.Unserved(customer, obstacle, time.GetUtcNow());
            if (status is null)
                return UntilCached;
            status.Release = key.Namespace == view.Claims.Home ? view.Releases.Own : null;
            if (await WriteAsync(client, customer, status, stop)) // 3.
                RecordEvents(customer, status); // 4.
            var states = (status.Endpoints ?? []).Select(entry => entry.State).ToList();
            var isPending = states.Contains(CustomerFindings.Pending) || Find(status, RemoteStatus.Connected)?.Reason == CustomerFindings.Pending;
            return isPending ? CustomerFacts.TimeToRegister
                : states.Contains(Programming.Refused) ? AfterRefusal
                : UntilNextExpiry(customer, began);
        }
        catch (KubeApiException e) when (e.IsConflict || e.IsMissingObject)
        {
            return UntilCached;
        }
    }

    /// <summary>Writes the status unless the resource has it already. True if it has written.</summary>
    public static async Task<bool> WriteAsync(KubeClient client, PicoCustomer customer, PicoCustomerStatus status, CancellationToken stop)
    {
        if (RemoteObjects.StatusPatch(customer.Metadata, customer.Status ?? new(), status) is not { } patch)
            return false;
        await client.MergeAsync(ResourceTypes.PicoCustomers, customer.Key, "status", patch, stop);
        return true;
    }

    private static V1Condition? Find(PicoCustomerStatus? status, string type) => status?.Conditions?.FirstOrDefault(c => c.Type == type);

    private static bool IsUnresponsive(PicoCustomerStatus? status) =>
        status?.Agents is [_, ..] && Find(status, RemoteStatus.Connected)?.Reason == CustomerFindings.NotConnected;

    private Verdict? FindObstacle(ObjectKey key)
    {
        if (!view.Remote.HasServers)
            return Verdict.NoServers;
        if (key.Namespace != view.Claims.Home)
            return new(false, "WrongNamespace", $"A PicoCustomer takes effect only in Pico's own namespace ({view.Claims.Home}): create it there.");
        return view.Remote.Obstacle is { } obstacle ? new(false, obstacle.Reason, obstacle.Message) : null;
    }

    /// <summary>
    /// Updates the PicoEndpoints and computes the status. Returns null until the servers have been queried, so the previous leader's status remains.
    /// </summary>
    private async Task<PicoCustomerStatus?> ServeAsync(PicoCustomer customer, CancellationToken stop)
    {
        var (survey, entries) = (view.Remote.Survey, new List<EntryFindings>());
        await endpoints.RemoveUnwantedAsync(customer, stop); // 2.
        foreach (var entry in customer.Record.Endpoints)
        {
            var obstacle = await endpoints.KeepAsync(customer, entry, stop);
            entries.Add(new(entry, obstacle, view.Claims.Owner(entry.Id) is { IsRemote: true } resource ? resource : null, survey.Of(entry.Id)));
        }

        var (problems, presence) = (view.Customers.ProblemsOf(customer), survey.PresenceOf(customer.Key.Name));
        if (survey.State is not { } servers)
            return null;
        var status = new CustomerFindings(customer, problems, entries, servers, presence).Write(time.GetUtcNow());
        status.HeldIds = endpoints.IdsToHold(customer);
        return status;
    }

    // Count from before the status was computed. A timer can fire early, and what falls due during the run would get neither that status nor a timer.
    private TimeSpan? UntilNextExpiry(PicoCustomer customer, DateTimeOffset now)
    {
        var inUse = ExpiringCredential.Of(customer.Record, view.Remote.Survey.PresenceOf(customer.Key.Name));
        var untilWarnings = inUse.Select(credential => (TimeSpan?)credential.UntilDue(now));
        var untilExpiries = customer.Record.Credentials.Select(credential => credential.Expires - now);
        return untilExpiries.Concat(untilWarnings).Where(left => left > TimeSpan.Zero && left < LongestWait).Min();
    }

    // Customers come by the thousand, so a new one gets no Event until an agent connects or something is wrong.
    private void RecordEvents(PicoCustomer customer, PicoCustomerStatus status)
    {
        var (target, before) = (EventTarget.Of(customer), customer.Status);
        if (Find(status, StatusWriter.Accepted) is { Status: "False" } refusal && refusal.Message != Find(before, StatusWriter.Accepted)?.Message)
            events.Warning(target, refusal.Reason, refusal.Message);

        var (connected, wasConnected) = (Find(status, RemoteStatus.Connected), before?.Agents is [_, ..]);
        if (status.Agents is [var agent, ..] && (!wasConnected || (IsUnresponsive(before) && status.Connected == true)))
            events.Normal(target, RemoteStatus.Connected, $"The agent {agent.Name} ({agent.Version}) has connected from {agent.Address}.");
        else if (connected is { Status: "False" } && status.Agents is not [_, ..] && (wasConnected || Find(before, RemoteStatus.Connected)?.Status == "True"))
            events.Warning(target, "Disconnected", connected.Message);
        else if (IsUnresponsive(status) && !IsUnresponsive(before))
            events.Warning(target, "Disconnected", connected!.Message);

        // OldAgent gets no Event, because a server upgrade would raise one for every customer.
        if (Find(status, CustomerFindings.Warning) is { Reason: not nameof(HealthCause.OldAgent) } warning
            && warning.Reason != Find(before, CustomerFindings.Warning)?.Reason)
        {
            events.Warning(target, warning.Reason, warning.Message);
        }

        if (status.LastRefusal is { } last && last.Reason != before?.LastRefusal?.Reason)
            events.Warning(target, CustomerFindings.Refused, $"A server refused the agent from {last.Address}: {last.Reason}");
        foreach (var entry in status.Endpoints ?? [])
        {
            var isNews = before?.Endpoints?.Any(known => (known.Id, known.State) == (entry.Id, entry.State)) != true;
            if (isNews && entry.State != CustomerFindings.Pending && entry.Message is not null)
                events.Warning(target, entry.State, $"{entry.Id}: {entry.Message}");
        }
    }
}
