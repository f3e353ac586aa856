using Pico.Core;
using Pico.Model;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Cluster.Relaying;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Status;

/// <summary>Takes <see cref="EndpointSnapshot"/>s. It reads what is there, and holds nothing up.</summary>
internal sealed class EndpointReporter(NodeIdentity node, NodeLifecycle lifecycle, TimeProvider time)
{
    /// <summary>How many upstreams of each endpoint a list names.</summary>
    public const int UpstreamsInList = 16;

    /// <summary>How many upstreams of an endpoint are named at all.</summary>
    public const int MostUpstreams = 10_000;

    // More errors than that are no accident.
    private const double DegradedShare = 0.01;
    private const double FailingShare = 0.5;
    private const int FailingRow = 3;

    /// <summary>A served endpoint in the cluster, or without <paramref name="cluster"/> at this node.</summary>
    public EndpointSnapshot Snapshot(EndpointUpstreams endpoint, ClusterView? cluster = null)
    {
        var id = endpoint.EndpointId;
        var here = Measure(id, endpoint, endpoint.KnownTraffic);
        if (cluster is null)
            return new(endpoint, here, []);

        var snapshot = new EndpointSnapshot(endpoint, here, [.. cluster.FiguresOf(id)]) { Declaration = cluster.Catalog.Find(id) };
        var unreachable = cluster.UnreachableServices.Find(endpoint);
        var byTunnels = unreachable is null ? null : new ServiceChange(unreachable.Since, unreachable.Error) { IsRetried = unreachable.IsRetried };
        // Reports list a customer's agents, so its verdict is by agent, and agrees with the controller's.
        var customer = snapshot.Declaration.Customer;
        if ((customer is null ? byTunnels : cluster.Snapshot.ServiceFailureOf(customer, id)) is not { } failure)
            return snapshot;
        var failing = snapshot with { ServiceFailure = failure, SinceServiceFailed = time.GetUtcNow() - (unreachable?.ConfirmedAt ?? failure.At) };
        return customer is null && failing.IsServiceErrorRefuted ? snapshot : failing;
    }

    /// <summary>An offline endpoint in the cluster.</summary>
    public EndpointSnapshot Snapshot(Outage outage, ClusterView cluster) =>
        new(Endpoint: null, Measure(outage.Id, endpoint: null, cluster.TrafficOf(outage)), [.. cluster.FiguresOf(outage.Id)])
        {
            Declaration = cluster.Catalog.Find(outage.Id),
            Outage = outage,
        };

    /// <summary>An offline endpoint at this node, with its refused requests.</summary>
    public EndpointSnapshot Snapshot(string endpointId, EndpointTraffic? traffic) => new(Endpoint: null, Measure(endpointId, endpoint: null, traffic), []);

    /// <summary>The figures of <paramref name="traffic"/> now.</summary>
    public TrafficFigures FiguresOf(EndpointTraffic? traffic) => traffic?.Read(time.GetTimestamp(), time.TimestampFrequency) ?? default;

    // That is the server's problem. It becomes the endpoint's only if requests fail, or no other upstream is left.
    private static bool IsAtLostServer(Upstream upstream) =>
        upstream is RemoteUpstream { Peer.Link: { IsBroken: true } or { Current.IsSilent: true } };

    private static double? Milliseconds(TimeSpan? duration) => duration is { } known ? Math.Round(known.TotalMilliseconds, 2) : null;

    private static string? ReasonOf(EndpointState state, bool areAllSilent, in TrafficFigures figures) => (state, figures) switch
    {
        (EndpointState.Healthy, _) => null,
        (EndpointState.Unavailable, _) when areAllSilent => EndpointHealth.NoAnswer,
        (_, { LastError: not ProxyError.None }) => ProxyErrors.Code(figures.LastError),
        (_, { LastStatus: not 0 }) => $"the service returns {figures.LastStatus}",
        _ => null,
    };

    private EndpointAtNode Measure(string endpointId, EndpointUpstreams? endpoint, EndpointTraffic? traffic)
    {
        var figures = FiguresOf(traffic);
        var durations = traffic?.Durations(time.GetTimestamp(), time.TimestampFrequency);
        var inFlight = 0;
        var areAllSilent = true;
        DateTimeOffset? lastHeardAt = null;
        foreach (var upstream in endpoint is null ? [] : endpoint.Upstreams)
        {
            inFlight += upstream.Outstanding;
            areAllSilent &= upstream.IsSilent;
            if (areAllSilent && SilentSince(upstream) is { } since)
                lastHeardAt = lastHeardAt > since ? lastHeardAt : since;
        }

        var state = endpoint is null ? EndpointState.Offline : StateOf(endpoint, figures);
        var reason = ReasonOf(state, areAllSilent, figures);
        // That error has many causes, and the agent has said which.
        var words = reason == ProxyErrors.Code(ProxyError.Overloaded) ? endpoint?.OverloadReason : null;
        return new EndpointAtNode
        {
            Id = endpointId,
            Node = node.Id,
            State = state,
            Reason = reason,
            OverloadReason = words is { Length: > 0 } ? PrintableText.Of(EventLog.Cut(words)) : null,
            FailingSince = time.GetUtcNow() - figures.FailingFor,
            SilentSince = reason == EndpointHealth.NoAnswer ? lastHeardAt : null,
            RequestsPerSecond = figures.RequestsPerSecond,
            ErrorsPerSecond = figures.ErrorsPerSecond,
            MedianMilliseconds = Milliseconds(durations?.Median),
            P99Milliseconds = Milliseconds(durations?.P99),
            InFlight = inFlight,
        };
    }

    private DateTimeOffset? SilentSince(Upstream upstream) => upstream switch
    {
        LocalUpstream local => local.Record?.LongSilence.Since,
        RemoteUpstream remote => time.GetUtcNow() - remote.Peer.Silence,
        _ => null,
    };

    private EndpointState StateOf(EndpointUpstreams endpoint, in TrafficFigures figures)
    {
        var hasUsable = false;
        var hasUnreachable = false;
        var hasEjected = false;
        var hasOwnFault = false;
        foreach (var upstream in endpoint.Upstreams)
        {
            // In a roll tunnels close and nodes drain, and nothing fails. A draining node still serves when no other does.
            // The others close their links to a node that leaves, and a new node's links take time to open. Neither is a fault of the endpoint.
            var hasFault = upstream.HasFault; // read first, since the upstreams of a node that leaves close before its link does
            if (!upstream.IsOpen)
                continue;
            var isDraining = upstream is RemoteUpstream remote && (remote.Peer.IsDraining || lifecycle.IsDraining);
            var isSilent = upstream.IsSilent;
            hasUsable |= isDraining ? !isSilent : !hasFault;
            var isFaulty = hasFault && !isDraining;
            var isOwnFault = isFaulty && !IsAtLostServer(upstream);
            hasUnreachable |= isSilent || (isFaulty && !isOwnFault);
            hasEjected |= isOwnFault && !isSilent;
            hasOwnFault |= isOwnFault;
        }

        // An ejection ends and begins again while its cause lasts, so it has the same state as the failed requests in between.
        if (!hasUsable && hasEjected)
            return EndpointState.Failing;
        // Closed upstreams alone prove nothing: they are about to be removed, or their node's metadata is about to arrive.
        if (!hasUsable && hasUnreachable)
            return EndpointState.Unavailable;
        if (figures.RecentErrorShare >= FailingShare || (figures.ErrorsInARow >= FailingRow && figures.SinceLastError < EndpointSnapshot.FailureLifetime))
            return EndpointState.Failing;
        return hasOwnFault || figures.ErrorShare > DegradedShare ? EndpointState.Degraded : EndpointState.Healthy;
    }
}
