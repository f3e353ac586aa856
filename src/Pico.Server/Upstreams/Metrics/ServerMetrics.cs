using System.Diagnostics.Metrics;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Server.Upstreams.Metrics;

/// <summary>
/// What the server counts of requests and streams: verbs outside, instruments inside. Safe from any thread; a request's verbs allocate nothing.
/// Labels are bounded: which endpoints are told apart is <see cref="EndpointSeries"/>' to say.
/// </summary>
internal sealed class ServerMetrics
{
    private readonly EndpointSeries _endpoints;
    private readonly TimeProvider _time;
    private readonly Histogram<double> _durations;
    private readonly Histogram<double> _heads;
    private readonly Counter<long> _streamsRefused;
    private readonly Counter<long> _resumes;
    private long _inFlight;
    private long _retries;
    private long _streamsOpened;

    public ServerMetrics(IMeterFactory meters, RouteTable routes, TimeProvider time)
    {
        _time = time;
        _endpoints = new EndpointSeries(routes, time);
        var meter = ServerMeter.Of(meters);
        meter.CreateObservableCounter("pico.requests", () => _endpoints.All().SelectMany(e => e.MeasureRequests()), "{request}", "Finished client requests.");
        meter.CreateObservableGauge("pico.requests.in_flight", () => InFlight, "{request}", "Client requests in flight.");
        meter.CreateObservableCounter("pico.request.retries", () => Volatile.Read(ref _retries), "{retry}", "Request retries on another stream.");
        _durations = meter.CreateHistogram<double>("pico.request.duration", "s", "Time from request headers to response end, excluding upgraded connections.");
        _heads = meter.CreateHistogram<double>("pico.request.time_to_head", "s", "Time from request headers to response headers.");
        meter.CreateObservableCounter("pico.tcp.connections", () => _endpoints.All().SelectMany(e => e.MeasureConnections()), "{connection}", "Client connections to TCP endpoints, including refused ones.");
        meter.CreateObservableCounter(
            "pico.endpoint.bytes", () => _endpoints.All().SelectMany(e => e.MeasureBytes()), "By",
            "Bytes that this server's clients sent to or received from services.");
        meter.CreateObservableGauge("pico.endpoint.in_flight", MeasureInFlight, "{request}", "This server's in-flight requests and streams to the endpoint.");
        meter.CreateObservableGauge(
            "pico.endpoint.upstreams", MeasureUpstreams, "{upstream}", "Upstreams per endpoint, for endpoints requested through this server.");
        meter.CreateObservableGauge(
            "pico.endpoint.unresponsive_upstreams", MeasureUnresponsive, "{upstream}",
            "Ejected upstreams whose agent or server does not respond. Absent if there are none.");
        meter.CreateObservableCounter("pico.streams.opened", () => Volatile.Read(ref _streamsOpened), "{stream}", "Streams opened to services.");
        _streamsRefused = meter.CreateCounter<long>("pico.streams.refused", "{stream}", "Failed attempts to open a stream.");
        _resumes = meter.CreateCounter<long>("pico.session.resumes", "{attempt}", "Attempts by forwarders to resume a connection on this server.");
        meter.CreateObservableCounter(
            "pico.upstream.ejections", () => _endpoints.All().SelectMany(e => e.MeasureEjections()), "{upstream}",
            "Upstreams temporarily ejected after failing to open streams.");
        meter.CreateObservableCounter(
            "pico.upstream.recoveries", () => _endpoints.All().SelectMany(e => e.MeasureRecoveries()), "{upstream}", "Ejected upstreams that recovered.");
    }

    /// <summary>Requests that are being served.</summary>
    public long InFlight => Volatile.Read(ref _inFlight);

    /// <summary>The histograms, by the label <c>endpoint</c>. Their instruments only describe them, since .NET has no observable histogram.</summary>
    public IReadOnlyList<(Instrument Instrument, ILookup<string, DurationHistogram> Series)> MeasureHistograms()
    {
        return [(_durations, Measure(static e => e.Durations)), (_heads, Measure(static e => e.TimesToHead))];

        ILookup<string, DurationHistogram> Measure(Func<EndpointCounters, DurationHistogram> histogramOf) =>
            _endpoints.All().Where(e => !histogramOf(e).IsEmpty).ToLookup(static e => e.Label, histogramOf);
    }

    /// <summary>A request's head was read. Every call is paired with one of <see cref="RequestEnded"/> or <see cref="RequestAbandoned"/>.</summary>
    public void RequestStarted() => Interlocked.Increment(ref _inFlight);

    /// <summary>An exception has ended a request before it had an outcome.</summary>
    public void RequestAbandoned() => Interlocked.Decrement(ref _inFlight);

    /// <summary>The response is complete, or was cut.</summary>
    public void RequestEnded(in RequestOutcome outcome)
    {
        Interlocked.Decrement(ref _inFlight);
        var endpoint = _endpoints.Of(outcome.EndpointId);
        endpoint.Request(outcome.Status, outcome.Error);
        var now = _time.GetTimestamp();
        var elapsed = outcome.IsUpgraded ? -1 : now - outcome.StartedAt;
        outcome.Traffic?.Count(now, _time.TimestampFrequency, elapsed, outcome.Status, outcome.Error);
        if (outcome.HeadAt != 0)
            endpoint.TimesToHead.Record(_time.GetElapsedTime(outcome.StartedAt, outcome.HeadAt), _time);
        if (!outcome.IsUpgraded)
            endpoint.Durations.Record(_time.GetElapsedTime(outcome.StartedAt, now), _time);
    }

    /// <summary>A client's connection to a TCP endpoint has its stream, or was refused it.</summary>
    public void TcpConnected(string endpointId, ProxyError error) => _endpoints.Of(endpointId).Connection(error);

    /// <summary>A forwarder's try to go on with a session is answered.</summary>
    public void Resumed(ResumeOutcome outcome) => _resumes.Add(1, MetricLabel.Of("result", outcome));

    /// <summary>Where streams to the services of an endpoint count their bytes.</summary>
    public StreamTraffic TrafficOf(string endpointId) => _endpoints.Of(endpointId).Traffic;

    /// <summary>A request is tried again: another upstream, or a new stream after an idle one turned out closed.</summary>
    public void Retried() => Interlocked.Increment(ref _retries);

    /// <summary>A stream to a service was opened.</summary>
    public void StreamOpened() => Interlocked.Increment(ref _streamsOpened);

    /// <summary>A stream to a service could not be opened.</summary>
    public void StreamRefused(StreamError error) => _streamsRefused.Add(1, MetricLabel.Of("error", error));

    /// <summary>An upstream is left out from now on.</summary>
    public void Ejected(string endpointId, StreamError error) => _endpoints.Of(endpointId).Ejection(error);

    /// <summary>An upstream that was left out is used again.</summary>
    public void Recovered(string endpointId) => _endpoints.Of(endpointId).Recovery();

    private IEnumerable<Measurement<long>> MeasureInFlight()
    {
        foreach (var (counters, endpoint) in _endpoints.Present())
        {
            var inFlight = 0L;
            foreach (var upstream in endpoint.Upstreams)
                inFlight += upstream.Outstanding;
            yield return new Measurement<long>(inFlight, new KeyValuePair<string, object?>("endpoint", counters.Label));
        }
    }

    private IEnumerable<Measurement<long>> MeasureUnresponsive()
    {
        foreach (var (counters, endpoint) in _endpoints.Present())
        {
            var unresponsive = 0L;
            foreach (var upstream in endpoint.Upstreams)
            {
                if (upstream is { IsOpen: true, IsSilent: true })
                    unresponsive += upstream.Weight;
            }

            if (unresponsive > 0)
                yield return new Measurement<long>(unresponsive, new KeyValuePair<string, object?>("endpoint", counters.Label));
        }
    }

    private IEnumerable<Measurement<long>> MeasureUpstreams()
    {
        foreach (var (counters, endpoint) in _endpoints.Present())
        {
            var (open, ejected) = (0L, 0L);
            foreach (var upstream in endpoint.Upstreams)
            {
                if (!upstream.IsOpen)
                    continue;
                if (upstream.IsEjected || upstream.HasRecentlyFailed)
                    ejected += upstream.Weight;
                else
                    open += upstream.Weight;
            }

            var label = new KeyValuePair<string, object?>("endpoint", counters.Label);
            yield return new Measurement<long>(open, label, new("state", "open"));
            yield return new Measurement<long>(ejected, label, new("state", "ejected"));
        }
    }
}
