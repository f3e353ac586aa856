using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http;
using Pico.Core;
using Pico.Model;
using Pico.Server.Admin.Customers;
using Pico.Server.Admin.Fleet;
using Pico.Server.Admin.Status;
using Pico.Server.Admin.WorkloadClusters;

namespace Pico.Server.Admin.Streaming;

/// <summary>
/// The controller's stream: this node's ports, customers and workload clusters once in full (<c>status</c>), then only what has changed (<c>change</c>).
/// A request header on the ports' path selects this stream.
/// </summary>
internal sealed class ChangeStream(PortReporter ports, OwnCustomers own, OwnWorkloadClusters workloadClusters, FleetChanges changes, TimeProvider time)
{
    /// <summary>The request header that selects this stream.</summary>
    public const string HeaderName = "Pico-Changes";

    /// <summary>After a longer silence, the controller assumes that the server hangs.</summary>
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(2);

    /// <summary>The shortest time over which changes are batched into one message.</summary>
    private static readonly TimeSpan Coalescing = TimeSpan.FromMilliseconds(100);

    /// <summary>True if the client asks for this stream.</summary>
    public static bool IsWanted(HttpRequest request) =>
        request.Path.Value == PortReporter.Path && !request.QueryString.HasValue && request.Headers[HeaderName] == "1";

    /// <summary>Streams until <paramref name="cancellationToken"/>.</summary>
    public async Task RunAsync(EventStream stream, CancellationToken cancellationToken)
    {
        await stream.BeginAsync(cancellationToken);
        var (sentPorts, sentCustomers, sentClusters) = (new Sent(), new Sent(), new Sent());
        (string?, string?, bool)? sentHead = null;
        var saidAt = time.GetTimestamp();
        while (true)
        {
            var next = changes.NextAsync(cancellationToken);
            var began = time.GetTimestamp();
            var (head, page) = (ports.Head, ports.Report());
            // A port's connection count changes constantly, so the comparison ignores it.
            var (items, removed) = sentPorts.Compare(
                page.Items.GroupBy(static port => port.Endpoint), static all => all.Key,
                static all => string.Concat(all.Select(static port => Json(port with { Connections = 0 }, StatusJson.Compact.PortStatus))));
            var (customers, removedCustomers) = sentCustomers.Compare(
                own.Presence(), static customer => customer.Name, static customer => Json(customer, StatusJson.Compact.CustomerPresence));
            var (clusters, removedClusters) = sentClusters.Compare(
                workloadClusters.Report(), static cluster => cluster.Setup.Name, static cluster => Json(cluster, StatusJson.Compact.WorkloadClusterReport));
            var pause = PauseAfter(time.GetElapsedTime(began));
            if (head != sentHead || items.Count + removed.Count + customers.Count + removedCustomers.Count + clusters.Count + removedClusters.Count > 0)
            {
                var change = new PortChanges(head.ServicePorts, [.. items.SelectMany(static all => all)])
                {
                    Node = page.Node,
                    FileError = head.FileError,
                    AwaitsCustomers = head.AwaitsCustomers,
                    Removed = removed,
                    Customers = customers,
                    RemovedCustomers = removedCustomers,
                    WorkloadClusters = clusters,
                    RemovedWorkloadClusters = removedClusters,
                };
                var line = JsonSerializer.SerializeToUtf8Bytes(change, PortChanges.Json);
                await stream.SendAsync(sentHead is null ? "status" : "change", id: null, line, cancellationToken);
                (sentHead, saidAt) = (head, time.GetTimestamp());
            }

            // The port range and the file error raise no event, but are cheap to poll at each heartbeat.
            while (!next.IsCompleted && head == ports.Head)
            {
                var left = Heartbeat - time.GetElapsedTime(saidAt);
                if (left > TimeSpan.Zero)
                    await next.WaitAsync(TimerWait.For(left), time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancellationToken.ThrowIfCancellationRequested();
                saidAt = await BeatIfDueAsync(stream, saidAt, cancellationToken);
            }

            await Task.Delay(pause, time, cancellationToken);
            saidAt = await BeatIfDueAsync(stream, saidAt, cancellationToken);
        }
    }

    // Pauses ten times as long as the last diff took, within bounds, to limit CPU use, since a diff visits every customer and a large fleet changes constantly.
    private static TimeSpan PauseAfter(TimeSpan comparison) => TimeSpan.FromTicks(Math.Clamp(comparison.Ticks * 10, Coalescing.Ticks, Heartbeat.Ticks));

    private static string Json<T>(T value, JsonTypeInfo<T> type) => JsonSerializer.Serialize(value, type);

    // Returns when the stream was last written. A nearly due heartbeat is sent too, because timers can fire early.
    private async Task<long> BeatIfDueAsync(EventStream stream, long saidAt, CancellationToken cancellationToken)
    {
        if (time.GetElapsedTime(saidAt) < Heartbeat - Coalescing)
            return saidAt;
        await stream.BeatAsync(cancellationToken);
        return time.GetTimestamp();
    }

    /// <summary>The items of one list as last sent to the client, as JSON by key.</summary>
    private sealed class Sent
    {
        private Dictionary<string, string> _sent = [];

        /// <summary>Returns the new or changed items of <paramref name="present"/> and the removed keys, and records both as sent.</summary>
        public (List<T> Changed, List<string> Removed) Compare<T>(IEnumerable<T> present, Func<T, string> keyOf, Func<T, string> jsonOf)
        {
            var (before, changed) = (_sent, new List<T>());
            _sent = new Dictionary<string, string>(before.Count);
            foreach (var thing in present)
            {
                var (key, json) = (keyOf(thing), jsonOf(thing));
                _sent[key] = json;
                if (!before.Remove(key, out var sent) || sent != json)
                    changed.Add(thing);
            }

            return (changed, [.. before.Keys]);
        }
    }
}
