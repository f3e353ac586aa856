using System.Runtime.CompilerServices;
using Pico.Server.Admin.Fleet;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Metrics;
using Pico.Server.Upstreams.Opening;
using Pico.Server.Upstreams.Restarts;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Admin.Events;

/// <summary>
/// Records that an upstream has failed or recovered. One client tries every tunnel of an agent, and every server that has one.
/// So the events name the agent and not its tunnel, and each is recorded once. Thread-safe.
/// </summary>
internal sealed class UpstreamEvents(EventLog log, ServerMetrics metrics, TimeProvider time)
{
    /// <summary>An event that repeats the last one of its upstream within this time is left out.</summary>
    private static readonly TimeSpan RepeatTime = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly RecentMap<LastEvent> _last = new(EventLog.Capacity, new(time, RepeatTime)); // by the upstream's name; under _lock
    private readonly ConditionalWeakTable<Upstream, object?> _reportedElsewhere = [];

    /// <summary>Subscribes to events. Call once, before the server starts.</summary>
    public void Listen(UpstreamConnector connector, RouteTable routes)
    {
        connector.Ejected += OnEjected;
        connector.Recovered += OnRecovered;
        routes.Reported += OnReported;
    }

    private static string NameOf(Upstream upstream)
    {
        var via = upstream is LocalUpstream ? $"agent {upstream.AgentName} ({upstream.AgentId})" : upstream.Description;
        return $"The upstream for {upstream.EndpointId} via {via}";
    }

    // ServiceUnreachable → service unreachable
    private static string Words(StreamError error) =>
        string.Concat($"{error}".Select(static (c, i) => i > 0 && char.IsUpper(c) ? $" {c}" : $"{c}")).ToLowerInvariant();

    private void OnEjected(Upstream upstream, StreamError error)
    {
        // The server that has the tunnel reports what its agent has said.
        var isOfService = error is StreamError.ServiceUnreachable or StreamError.ServiceTimeout;
        if (isOfService && upstream is not LocalUpstream && upstream.FailureDetail.Length > 0)
        {
            _reportedElsewhere.AddOrUpdate(upstream, null);
            return;
        }

        _reportedElsewhere.Remove(upstream);
        var detail = upstream.FailureDetail.Length > 0 ? $" ({AgentHistory.WithoutRepeatedAddress(upstream.FailureDetail).TrimEnd('.')})" : "";
        Record(upstream, EventKind.UpstreamEjected, EventLevel.Error, $"is temporarily excluded: {Words(error)}{detail}");
    }

    private void OnRecovered(Upstream upstream)
    {
        if (!_reportedElsewhere.Remove(upstream))
            Record(upstream, EventKind.UpstreamRecovered, EventLevel.Info, "recovered");
    }

    private void OnReported(LocalUpstream upstream, bool hasRecovered)
    {
        if (!hasRecovered)
            return;
        metrics.Recovered(upstream.EndpointId);
        OnRecovered(upstream);
    }

    private void Record(Upstream upstream, EventKind kind, EventLevel level, string what)
    {
        var name = NameOf(upstream);
        lock (_lock)
        {
            if (_last.Find(name) is { } last && last.Kind == kind && time.GetElapsedTime(last.At) < RepeatTime)
                return;
            _last.Set(name, new(kind, time.GetTimestamp()));
            log.Add(kind, level, upstream.EndpointId, $"{name} {what}.");
        }
    }

    private sealed record LastEvent(EventKind Kind, long At);
}
