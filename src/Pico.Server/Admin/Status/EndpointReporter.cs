using Pico.Model;
using Pico.Options;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Cluster.Relaying;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Status;

/// <summary>Tells of endpoints. Each look reads what is there and holds nothing up.</summary>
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

    // What failed before that and was not asked for since may be well again.
    private static readonly TimeSpan Memory = TimeSpan.FromMinutes(1);

    /// <summary>How an endpoint does, without its upstreams: in the cluster, or without <paramref name="cluster"/> at this node.</summary>
    public EndpointView Look(EndpointUpstreams endpoint, ClusterView? cluster = null)
    {
        var hasUsable = false;
        var hasSilent = false;
        var hasFaulty = false;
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
            hasSilent |= isSilent;
            hasFaulty |= hasFault && !isDraining;
            hasOwnFault |= hasFault && !isDraining && !IsAtLostServer(upstream);
        }

        var figures = FiguresOf(endpoint.KnownTraffic);
        // Closed upstreams alone prove nothing: they are about to be removed, or their node's metadata is about to arrive.
        var isUnavailable = !hasUsable && (hasFaulty || hasSilent);
        var state = isUnavailable ? EndpointState.Unavailable : StateOf(hasOwnFault, figures);
        var view = new EndpointView(endpoint.EndpointId, endpoint, endpoint.KnownTraffic, figures, state);
        return cluster is null ? view : Widen(view, cluster);
    }

    /// <summary>An offline endpoint in the cluster.</summary>
    public EndpointView Look(Outage outage, ClusterView cluster) => Widen(Look(outage.Id, cluster.TrafficOf(outage)), cluster) with { Outage = outage };

    /// <summary>An offline endpoint at this node, with its refused requests.</summary>
    public EndpointView Look(string endpointId, EndpointTraffic? traffic) =>
        new(endpointId, Endpoint: null, traffic, FiguresOf(traffic), EndpointState.Offline);

    /// <summary>Everything about it, with so many upstreams at the most. Latencies are the slowest node's.</summary>
    public EndpointStatus Describe(in EndpointView view, int mostUpstreams)
    {
        var (figures, worst) = (view.Figures, view.Worst);
        var durations = view.Traffic?.Durations(time.GetTimestamp(), time.TimestampFrequency);
        var upstreams = new List<UpstreamStatus>();
        var (inFlight, count) = (0, 0);
        foreach (var upstream in view.Upstreams)
        {
            inFlight += upstream.Outstanding;
            count += upstream.Weight;
            if (upstreams.Count < mostUpstreams)
                upstreams.Add(Describe(upstream));
        }

        return new EndpointStatus
        {
            Id = view.Id,
            Protocol = view.Protocol,
            State = view.State,
            Reason = view.Outage?.Explain() ?? ErrorOf(view) ?? ExplainService(view),
            OverloadReason = OverloadReasonOf(view),
            ServiceError = view.ServiceFailure?.Error,
            IsServiceErrorStale = IsServiceErrorStale(view),
            FailingSince = worst?.FailingSince ?? time.GetUtcNow() - figures.FailingFor ?? view.ServiceFailure?.At,
            RequestsPerSecond = Math.Round(view.RequestsPerSecond, 2),
            ErrorsPerSecond = Math.Round(view.ErrorsPerSecond, 2),
            MedianMilliseconds = view.Others.Select(static other => other.MedianMilliseconds).Append(Milliseconds(durations?.Median)).Max(),
            P99Milliseconds = view.Others.Select(static other => other.P99Milliseconds).Append(Milliseconds(durations?.P99)).Max(),
            InFlight = inFlight + view.Others.Sum(static other => other.InFlight),
            UpstreamCount = count,
            Upstreams = upstreams,
            Customer = view.Customer,
            WorkloadCluster = view.Item?.Cluster,
            Outage = view.Outage,
        };
    }

    /// <summary>The endpoint's figures at this node, and at the other nodes that have any.</summary>
    public IReadOnlyList<EndpointAtNode> ByNode(in EndpointView view) => [Describe(view with { Others = [] }, 0).At(node.Id), .. view.Others];

    /// <summary>The 99th percentile of its durations at the slowest node; 0 if there were no requests.</summary>
    public double P99Of(in EndpointView view) => Math.Max(
        view.Traffic?.Durations(time.GetTimestamp(), time.TimestampFrequency)?.P99.TotalMilliseconds ?? 0,
        view.Others.Count == 0 ? 0 : view.Others.Max(static other => other.P99Milliseconds ?? 0));

    /// <summary>The error behind the endpoint's worst state at any node; null if there was none.</summary>
    public static string? ErrorOf(in EndpointView view) => view.Worst?.Reason ?? ReasonHere(view);

    /// <summary>What an agent said of that error if it is <c>overloaded</c>, which has many causes; otherwise null.</summary>
    public static string? OverloadReasonOf(in EndpointView view)
    {
        if (view.Worst is { Reason: not null } worst)
            return worst.OverloadReason;
        var isOverloaded = ReasonHere(view) == ProxyErrors.Code(ProxyError.Overloaded);
        return isOverloaded && view.Endpoint?.OverloadReason is { Length: > 0 } words ? PrintableText.Of(EventLog.Cut(words)) : null;
    }

    /// <summary>True if requests succeed although an old failure stands. Pooled connections can serve them all, so that no new connection ends it.</summary>
    public bool IsServiceErrorRefuted(in EndpointView view) => IsServiceErrorStale(view) && view.RequestsPerSecond > view.ErrorsPerSecond;

    /// <summary>How long ago the service last failed, if that is long and nothing probes it; otherwise null.</summary>
    public TimeSpan? AgeOfServiceError(in EndpointView view) => IsServiceErrorStale(view) ? time.GetUtcNow() - view.ServiceFailedAt : null;

    // That is the server's problem. It becomes the endpoint's only if requests fail, or no other upstream is left.
    private static bool IsAtLostServer(Upstream upstream) =>
        upstream is RemoteUpstream { Peer.Link: { IsBroken: true } or { Current.IsSilent: true } };

    private static string? ReasonHere(in EndpointView view)
    {
        var isSilent = view.StateHere == EndpointState.Unavailable;
        foreach (var upstream in view.Upstreams)
            isSilent &= upstream.IsSilent;
        return isSilent ? EndpointHealth.NoAnswer : view.StateHere == EndpointState.Healthy ? null : ReasonOf(view.Figures);
    }

    private static double? Milliseconds(TimeSpan? duration) => duration is { } known ? Math.Round(known.TotalMilliseconds, 2) : null;

    private EndpointView Widen(in EndpointView view, ClusterView cluster)
    {
        var declaration = cluster.DeclarationOf(view.Id);
        var customer = declaration.Customer;
        var widened = view with { Others = [.. cluster.FiguresOf(view.Id)], Customer = customer, Item = declaration.Item };
        if (view.Endpoint is null)
            return widened;
        var unreachable = cluster.UnreachableServices.Find(view.Endpoint);
        var byTunnels = unreachable is null ? null : new ServiceChange(unreachable.Since, unreachable.Error) { IsRetried = unreachable.IsRetried };
        // Reports list a customer's agents, so its verdict is by agent, and agrees with the controller's.
        var failure = customer is null ? byTunnels : cluster.Snapshot.ServiceFailureOf(customer, view.Id);
        var failing = widened with { ServiceFailure = failure, ServiceFailedAt = unreachable?.ConfirmedAt ?? failure?.At };
        return customer is null && IsServiceErrorRefuted(failing) ? widened : failing;
    }

    private string? ExplainService(in EndpointView view) =>
        view.ServiceFailure?.Error is { } error ? EndpointHealth.AddAge(error, AgeOfServiceError(view)) : null;

    private bool IsServiceErrorStale(in EndpointView view)
    {
        var clientsFail = (view.Worst?.State ?? view.StateHere) >= EndpointState.Failing;
        return !clientsFail && view.ServiceFailure is { IsRetried: false } && time.GetUtcNow() - view.ServiceFailedAt >= Memory;
    }

    private TrafficFigures FiguresOf(EndpointTraffic? traffic) => traffic?.Read(time.GetTimestamp(), time.TimestampFrequency) ?? default;

    private static EndpointState StateOf(bool hasFaultyUpstream, in TrafficFigures figures)
    {
        if (figures.RecentErrorShare >= FailingShare || (figures.ErrorsInARow >= FailingRow && figures.SinceLastError < Memory))
            return EndpointState.Failing;
        return hasFaultyUpstream || figures.ErrorShare > DegradedShare ? EndpointState.Degraded : EndpointState.Healthy;
    }

    private static string? ReasonOf(in TrafficFigures figures) => figures switch
    {
        { LastError: not ProxyError.None } => ProxyErrors.Code(figures.LastError),
        { LastStatus: not 0 } => $"the service returns {figures.LastStatus}",
        _ => null,
    };

    private UpstreamStatus Describe(Upstream upstream) => new(
        upstream.NodeId.Length > 0 ? upstream.NodeId : node.Id,
        (upstream as LocalUpstream)?.Tunnel.Remote.Id ?? "",
        upstream.Description,
        !upstream.IsOpen ? "closed" : upstream.IsEjected ? "ejected" : "open",
        upstream.Weight,
        upstream.Outstanding,
        upstream.IdleCount);
}
