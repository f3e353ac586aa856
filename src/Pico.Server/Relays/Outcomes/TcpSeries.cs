using System.Diagnostics.Metrics;
using Pico.Server.Node;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Metrics;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;

namespace Pico.Server.Relays.Outcomes;

/// <summary>Why a client's TCP connection got no stream.</summary>
internal enum FailureCause
{
    /// <summary>The endpoint has no agent, or no agent has reached the service.</summary>
    Unreachable,

    /// <summary>A limit of a node or an agent has refused it.</summary>
    Limit,

    /// <summary>The endpoint does not admit the client, which has a valid token.</summary>
    NotAdmitted,

    /// <summary>The endpoint does not admit the address of a client without a token. That may be any scanner.</summary>
    Address,
}

/// <summary>
/// The metrics of failed and cut TCP connections. Prometheus sees no rise in the first value of a series, so each TCP endpoint has its series before
/// anything fails. They are kept out of <see cref="EndpointSeries"/>, where they would use up the series limit meant for endpoints with traffic. Thread-safe.
/// </summary>
internal sealed class TcpSeries
{
    /// <summary>How many endpoints are told apart. The rest count as <c>other</c>.</summary>
    public const int MaxEndpoints = 2000;

    private readonly EndpointNames<Counts> _endpoints;
    private readonly Counts _other = new();
    private readonly RouteTable _routes;
    private readonly TimeProvider _time;
    private long _unknownEndpoints;

    public TcpSeries(IMeterFactory meters, RouteTable routes, TimeProvider time)
    {
        (_routes, _time) = (routes, time);
        _endpoints = new(MaxEndpoints, static _ => new(), routes, time);
        var meter = ServerMeter.Of(meters);
        meter.CreateObservableCounter(
            "pico.tcp.failures", () => Measure<FailureCause>(static counts => counts.Failures).Append(MeasureUnknownEndpoints()), "{connection}",
            "TCP connections that were refused or could not be opened. Connections to unknown IDs are counted only if the client has a valid token.");
        meter.CreateObservableCounter(
            "pico.tcp.cuts", () => Measure<CutCause>(static counts => counts.Cuts), "{connection}",
            "Open TCP connections that Pico dropped. Excludes moved connections and resets by the client or service.");
    }

    /// <summary>Counts a connection that has failed. The endpoint must be one that exists.</summary>
    public void CountFailure(string endpointId, FailureCause cause) => Interlocked.Increment(ref Of(endpointId).Failures[(int)cause]);

    /// <summary>Counts connections that were cut. The endpoint must be one that exists.</summary>
    public void CountCuts(CutNotice cuts) => Interlocked.Add(ref Of(cuts.EndpointId).Cuts[(int)cuts.Cause], cuts.Count);

    /// <summary>Counts a connection to an endpoint that does not exist. All of those share one series.</summary>
    public void CountUnknownEndpoint() => Interlocked.Increment(ref _unknownEndpoints);

    private Measurement<long> MeasureUnknownEndpoints() =>
        new(Volatile.Read(ref _unknownEndpoints), new("endpoint", "unknown"), new("customer", ""), new("cause", "unknown_endpoint"));

    private Counts Of(string endpointId) => _endpoints.Find(endpointId) ?? _other;

    private IEnumerable<Measurement<long>> Measure<TCause>(Func<Counts, long[]> countsOf)
        where TCause : struct, Enum
    {
        Refresh();
        var all = _endpoints.All.Select(static entry => (Id: entry.Key, Counts: entry.Value));
        var causes = Enum.GetValues<TCause>();
        foreach (var (id, counts) in _other.IsInUse || _endpoints.IsFull ? all.Append(("other", _other)) : all)
        {
            var customer = counts == _other ? "" : _routes.Catalog.Find(id).Customer ?? "";
            for (var i = 0; i < causes.Length; i++)
                yield return new(Volatile.Read(ref countsOf(counts)[i]), new("endpoint", id), new("customer", customer), MetricLabel.Of("cause", causes[i]));
        }
    }

    /// <summary>Forgets the endpoints that are gone, and adds the new ones.</summary>
    private void Refresh()
    {
        var now = _time.GetUtcNow();
        foreach (var (id, counts) in _endpoints.All)
        {
            if (_routes.TryGet(id, out _) || _routes.Catalog.Find(id).Customer is not null || _routes.Offline.Find(id) is not null)
                counts.GoneSince = null;
            else if (now - (counts.GoneSince ??= now) >= EndpointSeries.Memory)
                _endpoints.Remove(id);
        }

        var served = _routes.Endpoints.Where(static endpoint => endpoint.Protocol == EndpointProtocol.Tcp).Select(static endpoint => endpoint.EndpointId);
        var expected = _routes.Catalog.Reserved.Where(static each => each.Declaration.Entry is { IsTcp: true }).Select(static each => each.Id);
        foreach (var id in served.Concat(expected))
            Of(id);
    }

    private sealed class Counts
    {
        public long[] Failures { get; } = new long[(int)FailureCause.Address + 1];

        public long[] Cuts { get; } = new long[(int)CutCause.Withdrawn + 1];

        public bool IsInUse => Failures.Sum() + Cuts.Sum() > 0;

        /// <summary>When the endpoint was first found missing. Only metric collections use this, and they never overlap.</summary>
        public DateTimeOffset? GoneSince { get; set; }
    }
}
