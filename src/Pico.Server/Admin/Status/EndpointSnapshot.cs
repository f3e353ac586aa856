using Pico.Model;
using Pico.Server.Auth.Catalog;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Status;

/// <summary>An endpoint's owner, traffic and health at one moment. The Admin API, reports, metrics and problems only project it.</summary>
/// <param name="Endpoint">Its upstreams; null while it is offline.</param>
/// <param name="Here">Its state and traffic for this node's clients.</param>
/// <param name="Others">The same at the other nodes that have any; empty if the snapshot covers only this node.</param>
internal sealed record EndpointSnapshot(EndpointUpstreams? Endpoint, EndpointAtNode Here, IReadOnlyList<EndpointAtNode> Others)
{
    /// <summary>How long a failure stands without a confirmation. What nobody has asked for since may be well again.</summary>
    public static readonly TimeSpan FailureLifetime = TimeSpan.FromMinutes(1);

    /// <summary>Its ID.</summary>
    public string Id => Here.Id;

    /// <summary>Its state and traffic for the clients of all these nodes.</summary>
    public EndpointAtNode Traffic { get; private init; } = Here.Merge(Others);

    /// <summary>Its owner; none if the snapshot covers only this node.</summary>
    public EndpointDeclaration Declaration { get; init; }

    /// <summary>Why it is offline; null while it is served.</summary>
    public Outage? Outage { get; init; }

    /// <summary>See <see cref="EndpointStatus.ServiceError"/>.</summary>
    public ServiceChange? ServiceFailure { get; init; }

    /// <summary>How long ago <see cref="ServiceFailure"/> was last seen.</summary>
    public TimeSpan? SinceServiceFailed { get; init; }

    /// <summary>Its upstreams, the nearest first.</summary>
    public ReadOnlySpan<Upstream> Upstreams => Endpoint is null ? [] : Endpoint.Upstreams;

    /// <summary>The protocol's name; empty if unknown for an offline endpoint.</summary>
    public string Protocol => Endpoint is null ? Outage?.Protocol ?? "" : ProtocolNames.Of(Endpoint.Protocol);

    /// <summary>Its worst state at any node. An unreachable service counts as failing, even without client traffic.</summary>
    public EndpointState State => ServiceFailure is not null && Traffic.State < EndpointState.Failing ? EndpointState.Failing : Traffic.State;

    /// <summary>True if nothing has confirmed <see cref="ServiceFailure"/> for a while, and nothing probes the service.</summary>
    public bool IsServiceErrorStale => Traffic.State < EndpointState.Failing && ServiceFailure is { IsRetried: false } && SinceServiceFailed >= FailureLifetime;

    /// <summary>True if requests succeed although an old failure stands. Pooled connections can serve them all, so that no new connection ends it.</summary>
    public bool IsServiceErrorRefuted => IsServiceErrorStale && Traffic.RequestsPerSecond > Traffic.ErrorsPerSecond;

    /// <summary>The input of the health rule, which the controller shares.</summary>
    public EndpointFacts Facts => new(Id, IsServed: Endpoint is not null)
    {
        Outage = Outage,
        StateByTraffic = State,
        ServiceErrorAge = ServiceErrorAge,
        UnhealthySince = UnhealthySince,
        TrafficError = Traffic.OverloadReason is { } words ? $"{Traffic.Reason} ({words})" : Traffic.Reason,
    };

    /// <summary>Why it is not healthy. Reports tell silent agents only by <see cref="EndpointHealth.NoAnswer"/>.</summary>
    public EndpointHealth Health => EndpointHealth.Assess(Facts, ServiceFailure?.Error, isUnresponsive: Traffic.Reason == EndpointHealth.NoAnswer);

    /// <inheritdoc cref="EndpointFacts.UnhealthySince"/>
    public DateTimeOffset? UnhealthySince => this switch
    {
        { Outage: { } outage } => outage.WasServed ? outage.Since : null,
        { State: EndpointState.Healthy } => null,
        _ => Traffic.SilentSince ?? FailingSince,
    };

    /// <summary>The <see cref="Traffic"/> as it is shown: rounded, and with its outage or its service's failure.</summary>
    public EndpointAtNode Summary => Traffic with
    {
        State = State,
        Reason = Outage?.Explain() ?? Traffic.Reason ?? ServiceReason,
        FailingSince = FailingSince,
        RequestsPerSecond = Math.Round(Traffic.RequestsPerSecond, 2),
        ErrorsPerSecond = Math.Round(Traffic.ErrorsPerSecond, 2),
    };

    /// <summary>The summary of this node alone, and those of the others.</summary>
    public IReadOnlyList<EndpointAtNode> ByNode => [(this with { Traffic = Here }).Summary, .. Others];

    // The earlier of the two, so that the age does not start again when the first client arrives.
    private DateTimeOffset? FailingSince => ServiceFailure?.At < Traffic.FailingSince ? ServiceFailure.At : Traffic.FailingSince ?? ServiceFailure?.At;

    private TimeSpan? ServiceErrorAge => IsServiceErrorStale ? SinceServiceFailed : null;

    private string? ServiceReason => ServiceFailure?.Error is { } error ? EndpointHealth.AddAge(error, ServiceErrorAge) : null;
}
