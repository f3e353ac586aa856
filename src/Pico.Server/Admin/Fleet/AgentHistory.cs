using System.Net;
using System.Runtime.CompilerServices;
using Pico.Core;
using Pico.Model;
using Pico.Model.Customers;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Status;
using Pico.Server.Auth.Customers;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Opening;
using Pico.Server.Upstreams.Restarts;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Admin.Fleet;

/// <summary>Remembers the latest agent departures, refusals and service failures at this node, by customer and by endpoint. Thread-safe.</summary>
internal sealed class AgentHistory(
    AgentTunnels tunnels, RouteTable routes, TunnelAdmission admission, UpstreamConnector connector, ICustomerDirectory customers,
    FleetChanges changes, TimeProvider time)
{
    private const int Capacity = OfflineEndpoints.Capacity;
    private const string CannotConnect = "The agent cannot connect to the service";

    /// <summary>
    /// A stopping agent unregisters its endpoints before it closes its tunnel.
    /// So if the tunnel ends within this time, its reason also explains the endpoints' loss.
    /// </summary>
    private static readonly TimeSpan StopTime = TimeSpan.FromMinutes(1);

    /// <summary>A refused agent tries again within this time, so an identical refusal within it counts as a retry.</summary>
    public static readonly TimeSpan RetryTime = TimeSpan.FromMinutes(5);

    /// <summary>A lost tunnel is attributed to a mass disconnect unless its agent was still heard this long after the disconnect was detected.</summary>
    private static readonly TimeSpan OutageSpread = TimeSpan.FromSeconds(2);

    private readonly RecentMap<Departure> _customerDepartures = new(Capacity, HistoryExpiry.OfCustomers(customers, time));
    private readonly RecentMap<Refusal> _customerRefusals = new(Capacity, HistoryExpiry.OfCustomers(customers, time));
    private readonly RecentMap<Withdrawal> _withdrawals = new(Capacity, HistoryExpiry.OfEndpoints(routes, time)) { SiteOf = routes.SiteOf };
    private readonly RecentMap<Refusal> _endpointRefusals = // keyed by ID or PREFIX*
        new(Capacity, HistoryExpiry.OfEndpoints(routes, time)) { SiteOf = routes.SiteOf };
    private readonly RecentMap<Refusal> _answers = new(Capacity, new(time, RetryTime)); // detects retries; keyed by customer or endpoint, plus reason
    private readonly ConditionalWeakTable<TunnelRecord, StrongBox<Departure?>> _ends = [];
    private readonly ConditionalWeakTable<Upstream, ServiceChange> _services = [];
    private readonly ConditionalWeakTable<Refusal, Customer> _refusedUnder = []; // the customer's record at the time of the refusal
    private readonly ConditionalWeakTable<TunnelRecord, object?> _ofDeletedRecords = []; // tunnels still closing when their record was recreated
    private readonly ChangeSignal _endpointLost = new();
    private long _outageAt; // timestamp of the last mass disconnect; 0 if none

    /// <summary>Completes when an endpoint next loses its last agent, at any node.</summary>
    public Task EndpointLost => _endpointLost.Next;

    /// <summary>The IP address in <paramref name="address"/>, without the port, which changes with each connection.</summary>
    public static string HostOf(string address) => IPEndPoint.TryParse(address, out var endPoint) ? endPoint.Address.ToString() : address;

    /// <summary>Subscribes to events. Call once, before the server starts.</summary>
    public void Listen()
    {
        customers.Recreating += Forget;
        tunnels.Added += tunnel =>
        {
            tunnel.LongSilence.Changed += changes.Raise;
            changes.Raise();
        };
        tunnels.Renewed += _ => changes.Raise();
        tunnels.Removed += OnEnded;
        routes.Appeared += OnServed;
        routes.Disappeared += _ =>
        {
            changes.Raise();
            _endpointLost.Raise();
        };
        routes.ChangedHere += (_, _) => changes.Raise();
        routes.RemovedHere += OnWithdrawn;
        routes.Reported += (upstream, _) => _services.Remove(upstream); // the agent knows better
        admission.Refused += OnRefused;
        connector.Ejected += OnEjected;
        connector.Recovered += upstream => RecordService(upstream, error: null);
    }

    /// <summary>Records that many agents just disconnected at once, so that the status blames the network instead of each agent.</summary>
    public void RecordOutage() => Volatile.Write(ref _outageAt, time.GetTimestamp());

    /// <summary>Takes over the departures in another node's report that are later than those known here.</summary>
    public void Adopt(NodeReport report)
    {
        foreach (var outage in report.Outages)
        {
            // The reason can still change when the tunnel ends. The latest departure wins a merge, so the copy is dated just before its original.
            if (outage.LastSeen is { } departure && !(DepartureOfEndpoint(outage.Id)?.At >= departure.At))
                _withdrawals.Set(outage.Id, new Withdrawal(departure with { At = departure.At.AddTicks(-1) }, IsLeaving: false, End: new()));
        }

        foreach (var customer in report.Customers)
        {
            if (customer.LastSeen is { } departure && !(DepartureOfCustomer(customer.Name)?.At >= departure.At))
                _customerDepartures.Set(customer.Name, departure);
        }

        changes.Raise();
    }

    /// <summary>The customer's last tunnel that ended at this node.</summary>
    public Departure? DepartureOfCustomer(string name) => _customerDepartures.Find(name);

    /// <summary>The customer's last refusal at this node.</summary>
    public Refusal? RefusalOfCustomer(string name) =>
        _customerRefusals.Find(name) is not { } refusal ? null : IsOutdated(refusal) ? refusal with { IsOutdated = true } : refusal;

    /// <summary>The last agent that gave up the endpoint at this node.</summary>
    public Departure? DepartureOfEndpoint(string endpointId) => _withdrawals.Find(endpointId) switch
    {
        { Departure.IsServiceFailing: true, End.Value: null or { IsOrderly: false } } last => last.Departure, // its tunnel may only have moved
        { End.Value: { } end } last when last.IsLeaving || end.At - last.Departure.At < StopTime =>
            Current(endpointId, last.Departure with
            {
                Reason = end.Reason,
                IsOrderly = end.IsOrderly,
                SilentSince = end.SilentSince,
                IsServiceFailing = null,
            }),
        { } last => Current(endpointId, last.Departure),
        null => null,
    };

    /// <summary>The last refusal of an agent that wanted the endpoint, or whose token permits it by name or prefix.</summary>
    public Refusal? RefusalOfEndpoint(string endpointId)
    {
        var last = _endpointRefusals.Find(endpointId);
        Span<char> prefix = stackalloc char[endpointId.Length + 1];
        for (var length = 1; length <= endpointId.Length; length++)
        {
            (prefix[length - 1], prefix[length]) = (endpointId[length - 1], '*');
            if (_endpointRefusals.Find(prefix[..(length + 1)]) is { } refusal && (last is null || refusal.At > last.At))
                last = refusal;
        }

        return last is null || IsOutdated(last) ? null : last;
    }

    /// <summary>The last failure or recovery of a local upstream's service; null if it never failed.</summary>
    public ServiceChange? ServiceOf(Upstream upstream) => _services.TryGetValue(upstream, out var change) ? change
        : upstream is LocalUpstream { UnreachableAt: { } at } local ? new(at, ExplainService(CannotConnect, local.UnreachableDetail)) { IsRetried = true }
        : null;

    /// <summary>The failure of a local upstream's service; null if it never failed, or has been reached since.</summary>
    public UnreachableService? FindUnreachable(LocalUpstream upstream) =>
        upstream.ServiceFailedAt is { } failedAt && ServiceOf(upstream) is { Error: { } error } change
            ? new(upstream.EndpointId, error, change.At, failedAt) { IsRetried = change.IsRetried }
            : null;

    /// <summary>The registration by which a tunnel has replaced <paramref name="removed"/>; null if it no longer has the endpoint.</summary>
    private LocalUpstream? FindSuccessor(LocalUpstream removed)
    {
        foreach (var upstream in routes.TryGet(removed.EndpointId, out var endpoint) ? endpoint.Upstreams : [])
        {
            if (upstream is LocalUpstream local && local.Tunnel == removed.Tunnel)
                return local;
        }

        return null;
    }

    /// <summary>An agent's error has both the configured and the dialled address. Drops the latter if it only repeats the former.</summary>
    public static string WithoutRepeatedAddress(string detail) =>
        detail.Split(": ", 3) is [var configured, var dialled, var error] && configured.EndsWith($"/{dialled}", StringComparison.Ordinal)
            ? $"{configured}: {error}"
            : detail;

    // The detail comes from the agent, and contains the service's address and the OS error.
    private static string ExplainService(string failure, string detail) =>
        detail.Length > 0 ? $"{failure}: {PrintableText.Of(EventLog.Cut(WithoutRepeatedAddress(detail))).TrimEnd('.')}." : $"{failure}.";

    private static bool HasEndedInOrder(TunnelRecord tunnel) =>
        tunnel.Connection.Completion is { IsCompletedSuccessfully: true, Result.Error: TunnelError.None };

    private static bool IsLost(TunnelRecord tunnel) => tunnel.Connection.Completion is { IsCompletedSuccessfully: true } end
        ? end.Result.Error is TunnelError.TransportLost or TunnelError.PingTimeout
        : tunnel.Connection.IsSilent;

    // Clears the history of recreated records, since events under a deleted record do not apply to a new one of the same name.
    private void Forget(IReadOnlyList<Customer> customers)
    {
        var names = customers.Select(static customer => customer.Name).ToHashSet();
        foreach (var tunnel in tunnels.All.Where(tunnel => names.Contains(tunnel.Token.Customer)))
            _ofDeletedRecords.TryAdd(tunnel, null);
        foreach (var name in names)
        {
            _customerDepartures.Remove(name);
            _customerRefusals.Remove(name);
        }

        foreach (var endpointId in routes.Catalog.FindIdsLeftTo(customers))
        {
            _withdrawals.Remove(endpointId);
            _endpointRefusals.Remove(endpointId);
            routes.Offline.ForgetLoss(endpointId);
        }
    }

    /// <summary>The refused renewal for which a tunnel has just ended; null if it has ended for another reason.</summary>
    public RefusedRenewal? FindFatalRenewal(TunnelRecord tunnel) =>
        tunnel.RefusedRenewal is { } refusal && refusal.ExplainsEnd(time.GetUtcNow()) && !tunnel.LongSilence.IsReached ? refusal : null;

    /// <summary>Why a tunnel has ended, as a sentence.</summary>
    public string ReasonOf(TunnelRecord tunnel)
    {
        if (FindFatalRenewal(tunnel) is { } refusal)
            return refusal.ExplainOutage();
        var end = tunnel.Connection.Completion.IsCompletedSuccessfully ? tunnel.Connection.Completion.Result : null;
        return end?.Error switch
        {
            TunnelError.TransportLost or TunnelError.PingTimeout when WasLostWithMany(tunnel) =>
                "Many agents lost their connections at once: check your load balancer and your network.",
            TunnelError.None => Outage.Closed,
            null or TunnelError.TransportLost or TunnelError.TooManyTunnels when !tunnel.IsDisplaced =>
                "The connection was lost: the agent was killed, its network failed, or your load balancer failed.",
            TunnelError.PingTimeout => "The agent stopped responding: its host, its network or your load balancer is down.",
            null => "The tunnel was closed to make room for another site's.",
            _ => $"The tunnel closed: {EventLog.Cut(end.Message.Length > 0 ? end.Message : $"{end.Error}").TrimEnd('.')}.",
        };
    }

    private bool WasLostWithMany(TunnelRecord tunnel) =>
        Volatile.Read(ref _outageAt) is not 0 and var at && time.GetElapsedTime(at) <= tunnel.Connection.Silence + OutageSpread;

    private static bool WasReplaced(TunnelRecord tunnel) =>
        tunnel.Connection.Completion is { IsCompletedSuccessfully: true, Result: { Error: TunnelError.None } end }
        && end.Message.Contains(GoAwayText.Replaced, StringComparison.Ordinal);

    private Departure Current(string endpointId, Departure departure) =>
        Suspension.IsNamedIn(departure.Reason) && routes.Catalog.Find(endpointId) is { Customer: not null, IsClosed: false }
            ? departure with { Reason = Suspension.Lifted }
            : departure;

    /// <summary>Describes a tunnel's agent as leaving now.</summary>
    public Departure DepartureOf(TunnelRecord tunnel, string reason, bool isOrderly = false)
    {
        var agent = tunnel.Connection.Remote;
        return new Departure(time.GetUtcNow(), reason, agent.Name, agent.Software, HostOf(tunnel.Connection.RemoteAddress))
        {
            IsOrderly = isOrderly,
            Cluster = AgentOrigin.Of(tunnel.Token)?.Cluster,
            SilentSince = IsLost(tunnel) ? time.GetUtcNow() - tunnel.Connection.Silence : null,
        };
    }

    // If the server of the new agent dies, nobody sees that agent go. An earlier departure must not explain that outage.
    private void OnServed(EndpointUpstreams endpoint)
    {
        _withdrawals.Remove(endpoint.EndpointId);
        if (routes.Catalog.Find(endpoint.EndpointId).Customer is { } customer)
            _customerDepartures.Remove(customer);
        changes.Raise();
    }

    private void OnEnded(TunnelRecord tunnel)
    {
        var wasReplaced = WasReplaced(tunnel);
        var departure = wasReplaced && FindFatalRenewal(tunnel) is null
            ? DepartureOf(tunnel, "The agent moved to another tunnel, which has also closed.")
            : DepartureOf(tunnel, ReasonOf(tunnel), HasEndedInOrder(tunnel));
        _ends.GetOrCreateValue(tunnel).Value = departure;
        // Skip a replaced tunnel. It can outlive its successor, whose end is the real reason for the departure.
        if (tunnel.Token.Customer.Length > 0 && !wasReplaced && !_ofDeletedRecords.TryGetValue(tunnel, out _))
            _customerDepartures.Set(tunnel.Token.Customer, departure);
        changes.Raise();
    }

    // Records that an agent unregistered an endpoint. If its tunnel then ends, DepartureOfEndpoint may report the tunnel's reason instead.
    private void OnWithdrawn(Upstream upstream)
    {
        if (upstream is not LocalUpstream { Record: { } tunnel } local || FindSuccessor(local) is not null)
            return;
        var departure = (tunnel.IsInUse, local) switch
        {
            (false, _) => DepartureOf(tunnel, "The agent is disconnecting."),
            (_, { IsLeaving: false, UnreachableDetail: [_, ..] detail }) =>
                DepartureOf(tunnel, ExplainService("The endpoint was withdrawn while its service was failing", detail)) with { IsServiceFailing = true },
            _ => DepartureOf(tunnel, "The agent no longer registers the endpoint: a health check failed, or the agent's configuration or permissions changed."),
        };
        _withdrawals.Set(upstream.EndpointId, new Withdrawal(departure, IsLeaving: !tunnel.IsInUse, _ends.GetOrCreateValue(tunnel)));
    }

    private void OnRefused(AgentRefusal refused)
    {
        var refusal = new Refusal(time.GetUtcNow(), EventLog.Cut(refused.Why), refused.Address);
        if (customers.Find(refused.Customer) is { } customer)
            _refusedUnder.Add(refusal, customer);
        if (refused.Customer.Length > 0)
            Record(_customerRefusals, refused.Customer, refusal, DepartureOfCustomer(refused.Customer));
        var named = FindMeant(refused).Take(EventLog.MaxEndpoints);
        foreach (var endpoint in named.Where(endpoint => Concerns(endpoint, refused.Customer)))
            Record(_endpointRefusals, endpoint, refusal, DepartureOfEndpoint(endpoint));
    }

    // The endpoints that the agent may have meant to serve. A workload cluster's rules do not tell which pod serves which.
    private static IEnumerable<string> FindMeant(AgentRefusal refused) => refused switch
    {
        { IsOfWorkloadCluster: false } => (refused.Endpoints ?? []).Union(refused.Permitted ?? []),
        { Tunnel: not null } => refused.Endpoints ?? [],
        _ => [],
    };

    // True if a refusal should be stored for this endpoint.
    // An agent can ask for any ID, but its refusal must not appear at another customer's endpoint, and made-up IDs must not evict real ones.
    private bool Concerns(string endpoint, string customer) => customer.Length > 0
        ? routes.Catalog.Find(endpoint).Customer == customer
        : endpoint.EndsWith('*') || routes.TryGet(endpoint, out _) || routes.Offline.Find(endpoint) is not null;

    // Ignores a retry that is refused for a recently seen reason, even if reasons alternate, unless an agent was admitted in between.
    private void Record(RecentMap<Refusal> refusals, string key, Refusal refusal, Departure? departure)
    {
        var answer = $"{(refusals == _customerRefusals ? "customer" : "endpoint")} {key} {refusal.Reason.GetHashCode(StringComparison.Ordinal)}";
        var isRetry = _answers.Find(answer) is { } last && refusal.At - last.At < RetryTime && (departure is null || departure.At < last.At);
        _answers.Set(answer, refusal);
        if (isRetry && refusals.Find(key) is { } known && !IsOutdated(known))
            return;
        refusals.Set(key, refusal);
        changes.Raise();
    }

    private bool IsOutdated(Refusal refusal) => _refusedUnder.TryGetValue(refusal, out var customer) && !customer.Equals(customers.Find(customer.Name));

    private void OnEjected(Upstream upstream, StreamError error)
    {
        if (error == StreamError.ServiceUnreachable)
            RecordService(upstream, ExplainService(CannotConnect, upstream.FailureDetail));
        else if (error == StreamError.ServiceTimeout)
            RecordService(upstream, ExplainService("The connection to the service timed out", upstream.FailureDetail));
    }

    private void RecordService(Upstream upstream, string? error)
    {
        if (upstream is not LocalUpstream local)
            return;
        _services.AddOrUpdate(upstream, new ServiceChange(time.GetUtcNow(), error) { IsRetried = local.UnreachableAt is not null });
        changes.Raise();
    }

    // An endpoint's unregistration. End is filled when the tunnel ends. It is a box, not the tunnel, so that the tunnel's buffers can be collected.
    private sealed record Withdrawal(Departure Departure, bool IsLeaving, StrongBox<Departure?> End);
}
