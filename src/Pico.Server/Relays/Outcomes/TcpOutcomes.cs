using Pico.Core;
using Pico.Model;
using Pico.Model.Customers;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Upstreams;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;

namespace Pico.Server.Relays.Outcomes;

/// <summary>
/// Counts failed and cut TCP connections for the metrics and the status. Any thread.
/// It decides which refusals count as failures, at the client's node. Its callers have already decided what is a cut.
/// </summary>
internal sealed class TcpOutcomes(TcpSeries series, RouteTable routes, TimeProvider time)
{
    private const int MaxClientName = 320; // fits a Kubernetes namespace and ServiceAccount name

    // The lists are separate, so that a client which tries many endpoints cannot evict the cuts.
    private readonly RecentTroubles _refusals = new(time);
    private readonly RecentTroubles _cuts = new(time);
    private readonly RecentTroubles _notHttp = new(time);
    private readonly UnknownEndpointClients _unknown = new(time);

    /// <summary>
    /// Reports the connections that this node's shutdown cuts to another node, since this node's metrics may never be scraped again.
    /// Returns false if no node can count them.
    /// </summary>
    public Func<CutNotice, bool>? Heir { get; set; }

    /// <summary>The problems to show in the status. A refused ServiceAccount is omitted once the endpoint's record lists it.</summary>
    public IReadOnlyList<TcpTrouble> Troubles =>
        [.. _refusals.All.Where(refusal => !IsListedAgain(refusal)), .. _cuts.All, .. _notHttp.All.Where(trouble => IsHttpInDoubt(trouble.EndpointId))];

    /// <summary>The clients that have lately asked for endpoints that still do not exist.</summary>
    public IReadOnlyList<UnknownEndpointRefusals> UnknownEndpoints =>
        [.. _unknown.All.Select(refusals => refusals.Without(id => Find(id) is not null)).Where(static refusals => refusals.Endpoints.Count > 0)];

    /// <summary>Removes from the status what happened to the endpoints of <paramref name="customers"/> before those records existed.</summary>
    public void Forget(IReadOnlyList<Customer> customers)
    {
        var ids = routes.Catalog.FindIdsLeftTo(customers).ToHashSet();
        _refusals.Forget(ids);
        _cuts.Forget(ids);
        _notHttp.Forget(ids);
    }

    /// <summary>Counts a client that has asked for <paramref name="endpointId"/>. An unknown ID counts only if the client has a valid token.</summary>
    /// <param name="endpointId">The requested ID, which can be any text.</param>
    /// <param name="error">The result sent to the client.</param>
    /// <param name="token">Its verified token; null if it has none.</param>
    /// <param name="isHidden">True if the client was told that the endpoint does not exist, whether or not it does.</param>
    public void RecordOpen(string endpointId, ProxyError error, VerifiedToken? token, bool isHidden = false)
    {
        // A TCP client reaches an HTTP endpoint only if its token names it without a wildcard. Otherwise its ProtocolMismatch counts as denied access.
        var lacksFullName = error == ProxyError.ProtocolMismatch && SpeaksHttp(endpointId) && token?.Endpoints.Name(endpointId) != true;
        var isUnadmitted = isHidden || lacksFullName || error is ProxyError.EndpointNotPermitted or ProxyError.Unauthorized or ProxyError.TokenExpired;
        // A stranger who guesses an ID must not raise an alert.
        if (token is null && (isUnadmitted || SpeaksHttp(endpointId)))
            return;
        // Do not count refusals due to a suspended customer or an invalid record, because the status already shows those causes.
        if (error != ProxyError.None && routes.Catalog.Find(endpointId).IsClosed)
            return;
        if (Find(endpointId) is not var (id, traffic))
        {
            if (token is not null && (isUnadmitted || error is ProxyError.NoAvailableUpstreams or ProxyError.InvalidEndpoint))
                RecordUnknown(endpointId, token);
            return;
        }

        isUnadmitted |= error == ProxyError.AddressNotPermitted;
        if (isUnadmitted || error is ProxyError.RateLimited or ProxyError.ProtocolMismatch)
            traffic?.CountRefused(time.GetTimestamp(), time.TimestampFrequency);
        else
            traffic?.Count(time.GetTimestamp(), time.TimestampFrequency, elapsed: -1, error == ProxyError.Overloaded ? ProxyErrors.Status(error) : 0, error);

        if (isUnadmitted && token is not null)
            RecordUnadmitted(id, error, token);
        else if (isUnadmitted)
            series.CountFailure(id, FailureCause.Address);
        else if (error is ProxyError.Overloaded or ProxyError.RateLimited)
            series.CountFailure(id, FailureCause.Limit);
        else if (EndpointTraffic.IsError(status: 0, error))
            series.CountFailure(id, FailureCause.Unreachable);
    }

    /// <summary>Counts cuts reported by another node or a forwarder. The caller has authorized the sender for that endpoint.</summary>
    public void RecordNotice(CutNotice cuts)
    {
        if (Find(cuts.EndpointId) is not null && !SpeaksHttp(cuts.EndpointId))
            Count(cuts);
    }

    /// <summary>True for an HTTP endpoint whose service has not yet answered a request of this node's clients.</summary>
    public bool IsHttpInDoubt(string endpointId) => SpeaksHttp(endpointId) && Find(endpointId) is (_, { HasAnswered: false });

    /// <summary>Counts a client of an HTTP endpoint that began no request.</summary>
    public void RecordNotHttp(string endpointId) => _notHttp.Add(endpointId, TcpWarnings.NotHttp, client: "", count: 1);

    /// <summary>Counts cut connections. Those cut by this node's shutdown are counted at another node, if possible.</summary>
    public void RecordCuts(CutNotice cuts)
    {
        if (cuts.Cause != CutCause.NodeStopped || Heir?.Invoke(cuts) != true)
            Count(cuts);
    }

    private static string NameOf(VerifiedToken token)
    {
        var name = token.IsClientAccount ? token.Account : token.Subject.Length > 0 ? token.Subject : token.Fingerprint;
        return PrintableText.Of(name.Length <= MaxClientName ? name : name[..MaxClientName]);
    }

    // An invalid ID is not stored, because it may be long or a secret.
    private void RecordUnknown(string endpointId, VerifiedToken token)
    {
        series.CountUnknownEndpoint();
        _unknown.Add(NameOf(token), EndpointId.IsValid(endpointId) ? endpointId.ToLowerInvariant() : "a malformed ID");
    }

    private void RecordUnadmitted(string endpointId, ProxyError error, VerifiedToken token)
    {
        series.CountFailure(endpointId, FailureCause.NotAdmitted);
        var hasList = routes.Catalog.Find(endpointId) is { Entry: not null } or { HasResourceClients: true };
        var isUnlisted = token.IsClientAccount && error == ProxyError.EndpointNotPermitted && hasList;
        _refusals.Add(endpointId, isUnlisted ? TcpWarnings.Unlisted : TcpWarnings.NotAdmitted, NameOf(token), count: 1);
    }

    // Withdrawing access is intentional, so the status does not list it as a problem.
    private void Count(CutNotice cuts)
    {
        series.CountCuts(cuts);
        if (cuts.Cause != CutCause.Withdrawn)
            _cuts.Add(cuts.EndpointId, MetricLabel.Of(cuts.Cause), client: "", cuts.Count);
    }

    private bool SpeaksHttp(string endpointId) => routes.TryGet(endpointId, out var endpoint) && endpoint.Protocol != EndpointProtocol.Tcp;

    private bool IsListedAgain(TcpTrouble refusal) =>
        refusal.Cause == TcpWarnings.Unlisted && CustomerClients.Admit(routes.Catalog.Find(refusal.EndpointId).Clients, refusal.Client);

    /// <summary>The endpoint's ID as the node spells it, and its traffic counters if it has any; null if no such endpoint is known.</summary>
    private (string Id, EndpointTraffic? Traffic)? Find(string endpointId)
    {
        if (routes.TryGet(endpointId, out var endpoint))
            return (endpoint.EndpointId, endpoint.Traffic);
        if (routes.Offline.Find(endpointId) is { } offline)
            return (offline.Id, offline.Traffic);
        return routes.Catalog.Find(endpointId).Entry is { } entry ? (entry.Id, null) : null;
    }
}
