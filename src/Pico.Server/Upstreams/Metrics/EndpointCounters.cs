using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Server.Upstreams.Metrics;

/// <summary>
/// One endpoint's counters: requests by status and error, TCP connections by error, and bytes. Measurements are created only on collection, so a
/// request costs one look-up and one increment.
/// </summary>
internal sealed class EndpointCounters(string label)
{
    private readonly ConcurrentDictionary<(int Status, ProxyError Error), StrongBox<long>> _requests = new();
    private readonly ConcurrentDictionary<(int Status, ProxyError Error), StrongBox<long>> _connections = new();
    private ConcurrentDictionary<StreamError, long>? _ejections; // most endpoints never have one
    private long _recoveries;

    /// <summary>The value of the label <c>endpoint</c>.</summary>
    public string Label { get; } = label;

    /// <summary>What streams to its services carry.</summary>
    public StreamTraffic Traffic { get; } = new();

    /// <summary>The times from a request's head to its response's end.</summary>
    public DurationHistogram Durations { get; } = new();

    /// <summary>The times from a request's head to its response's head.</summary>
    public DurationHistogram TimesToHead { get; } = new();

    /// <summary>The timestamp at which the endpoint was found to have no upstream any more; 0 while it has some. <see cref="EndpointSeries"/> keeps it.</summary>
    public long GoneSince { get; set; }

    /// <summary>Counts a request. What is no HTTP status counts as 0, so that no service can make counters without end.</summary>
    public void Request(int status, ProxyError error) => Count(_requests, (status is >= 100 and <= 599 ? status : 0, error));

    /// <summary>Counts a TCP connection.</summary>
    public void Connection(ProxyError error) => Count(_connections, (0, error));

    /// <summary>Counts an upstream that was ejected.</summary>
    public void Ejection(StreamError error) =>
        LazyInitializer.EnsureInitialized(ref _ejections, static () => new()).AddOrUpdate(error, 1, static (_, count) => count + 1);

    /// <summary>Counts an ejected upstream that has recovered.</summary>
    public void Recovery() => Interlocked.Increment(ref _recoveries);

    /// <summary>The ejections counted so far.</summary>
    public IEnumerable<Measurement<long>> MeasureEjections() =>
        Volatile.Read(ref _ejections)?.Select(each => new Measurement<long>(each.Value, Endpoint, MetricLabel.Of("error", each.Key))) ?? [];

    /// <summary>The recoveries counted so far.</summary>
    public IEnumerable<Measurement<long>> MeasureRecoveries() => Volatile.Read(ref _recoveries) is > 0 and var count ? [new(count, Endpoint)] : [];

    /// <summary>The requests counted so far.</summary>
    public IEnumerable<Measurement<long>> MeasureRequests()
    {
        foreach (var ((status, error), count) in _requests)
            yield return new Measurement<long>(Volatile.Read(ref count.Value), Endpoint, new("status", status.ToString()), Error(error));
    }

    /// <summary>The TCP connections counted so far.</summary>
    public IEnumerable<Measurement<long>> MeasureConnections()
    {
        foreach (var ((_, error), count) in _connections)
            yield return new Measurement<long>(Volatile.Read(ref count.Value), Endpoint, Error(error));
    }

    /// <summary>The bytes so far.</summary>
    public IEnumerable<Measurement<long>> MeasureBytes()
    {
        yield return new Measurement<long>(Traffic.Received, Endpoint, new("direction", "received"));
        yield return new Measurement<long>(Traffic.Sent, Endpoint, new("direction", "sent"));
    }

    private KeyValuePair<string, object?> Endpoint => new("endpoint", Label);

    private static KeyValuePair<string, object?> Error(ProxyError error) => new("error", error == ProxyError.None ? "" : ProxyErrors.Code(error));

    private static void Count(ConcurrentDictionary<(int Status, ProxyError Error), StrongBox<long>> counts, (int Status, ProxyError Error) key)
    {
        if (!counts.TryGetValue(key, out var count))
            count = counts.GetOrAdd(key, static _ => new StrongBox<long>());
        Interlocked.Increment(ref count.Value);
    }
}
