using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Net.Sockets;
using System.Security.Authentication;
using Pico.Gossip;
using Pico.Server.Cluster.Members;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Tunnel.Streams;

namespace Pico.Server.Cluster;

/// <summary>What is counted of the cluster: verbs outside, instruments inside. Safe from any thread.</summary>
internal sealed class ClusterMetrics
{
    private const string Busy = "busy";
    private const string Address = "address";
    private static readonly string[] LinkReasons = ["certificate", "timeout", "connection", "handshake"];

    private readonly PeerDirectory _peers;
    private readonly bool _expectsOthers;
    // Told from the start, so that the first one is a rise.
    private readonly ConcurrentDictionary<string, long> _linksRefused = new(LinkReasons.Append(Busy).Append(Address).Select(static r => KeyValuePair.Create(r, 0L)));
    private readonly ConcurrentDictionary<string, long> _linksFailed = new(LinkReasons.Select(static r => KeyValuePair.Create(r, 0L)));
    private readonly Counter<long> _relaysRefused;
    private readonly Counter<long> _membersDown;
    private GossipNode? _gossip;
    private long _linksDialed;
    private long _linksAccepted;
    private long _relays;
    private long _relaying;
    private long _moves;
    private long _evictions;

    public ClusterMetrics(IMeterFactory meters, PeerDirectory peers, ClusterOptions options)
    {
        _peers = peers;
        _expectsOthers = options.ExpectsOthers;
        var meter = ServerMeter.Of(meters);
        meter.CreateObservableGauge("pico.cluster.peers", MeasurePeers, "{node}", "Other servers that are up.");
        _membersDown = meter.CreateCounter<long>("pico.cluster.peers.down", "{node}", "Other servers that went down.");
        meter.CreateObservableCounter("pico.cluster.moves", () => Volatile.Read(ref _moves), "{tunnel}", "Tunnel moves requested for rebalancing.");
        meter.CreateObservableCounter("pico.cluster.evictions", () => Volatile.Read(ref _evictions), "{node}", "Unreachable servers evicted by this server.");

        meter.CreateObservableGauge("pico.peer_links", () => _peers.All.Count(p => p.Link.Current is not null), "{link}", "Open outbound peer links.");
        meter.CreateObservableCounter("pico.peer_links.dialed", () => Volatile.Read(ref _linksDialed), "{link}", "Outbound peer links established.");
        meter.CreateObservableCounter("pico.peer_links.failed", () => ByReason(_linksFailed), "{try}", "Failed attempts to open a peer link.");
        meter.CreateObservableCounter("pico.peer_links.accepted", () => Volatile.Read(ref _linksAccepted), "{link}", "Inbound peer links accepted.");
        meter.CreateObservableCounter("pico.peer_links.refused", () => ByReason(_linksRefused), "{connection}", "Peer links rejected on the gossip port.");

        meter.CreateObservableGauge("pico.relays", () => Volatile.Read(ref _relaying), "{stream}", "Open relayed streams, including idle ones.");
        meter.CreateObservableCounter("pico.relays.opened", () => Volatile.Read(ref _relays), "{stream}", "Streams relayed for other servers.");
        _relaysRefused = meter.CreateCounter<long>("pico.relays.refused", "{stream}", "Streams that this server refused to relay.");

        meter.CreateObservableCounter(
            "pico.relay.bytes", () => Both(Traffic.Received, Traffic.Sent), "By", "Bytes relayed to or from services for other servers.");

        meter.CreateObservableGauge("pico.gossip.members", MeasureMembers, "{node}", "Known servers, including this one.");
        meter.CreateObservableCounter("pico.gossip.packets", () => Both(_gossip?.Counters.PacketsReceived, _gossip?.Counters.PacketsSent), "{packet}", "Gossip packets.");
        meter.CreateObservableCounter("pico.gossip.bytes", () => Both(_gossip?.Counters.BytesReceived, _gossip?.Counters.BytesSent), "By", "Gossip bytes.");
        meter.CreateObservableCounter("pico.gossip.syncs", MeasureSyncs, "{sync}", "State syncs over TCP.");
        meter.CreateObservableCounter(
            "pico.gossip.suspicions", () => _gossip?.Counters.Suspicions ?? 0, "{suspicion}",
            "Times this server marked a member as suspect after a failed probe.");
        meter.CreateObservableCounter(
            "pico.gossip.refutations", () => _gossip?.Counters.Refutations ?? 0, "{refutation}", "Times this server refuted a report of its failure.");
        meter.CreateObservableCounter("pico.gossip.dropped", MeasureDropped, "{packet}", "Gossip packets and connections dropped unread.");
    }

    /// <summary>Measures the gossip from now on.</summary>
    public void Watch(GossipNode gossip) => _gossip = gossip;

    /// <summary>What relayed streams carry between services and this node.</summary>
    public StreamTraffic Traffic { get; } = new();

    /// <summary>An agent was asked to move a tunnel to another node.</summary>
    public void AskedToMove() => Interlocked.Increment(ref _moves);

    /// <summary>A node whose machine is silent was evicted.</summary>
    public void Evicted() => Interlocked.Increment(ref _evictions);

    /// <summary>A node is down.</summary>
    public void MemberDown(MemberDownReason reason) => _membersDown.Add(1, MetricLabel.Of("reason", reason));

    /// <summary>This node has dialled a link.</summary>
    public void LinkDialed() => Interlocked.Increment(ref _linksDialed);

    /// <summary>A try to dial a link failed.</summary>
    public void LinkFailed(Exception exception) => Count(_linksFailed, Reason(exception));

    /// <summary>Another node has dialled a link.</summary>
    public void LinkAccepted() => Interlocked.Increment(ref _linksAccepted);

    /// <summary>A connection to the gossip port did not become a link.</summary>
    public void LinkRefused(Exception exception) => Count(_linksRefused, Reason(exception));

    /// <summary>There are as many handshakes under way as are allowed.</summary>
    public void LinkRefusedBusy() => Count(_linksRefused, Busy);

    /// <summary>Whoever has the address may not join.</summary>
    public void LinkRefusedAddress() => Count(_linksRefused, Address);

    /// <summary>A stream is relayed; every call is paired with one of <see cref="RelayEnded"/>.</summary>
    public void RelayBegan()
    {
        Interlocked.Increment(ref _relays);
        Interlocked.Increment(ref _relaying);
    }

    /// <summary>A relayed stream is over.</summary>
    public void RelayEnded() => Interlocked.Decrement(ref _relaying);

    /// <summary>A stream could not be relayed.</summary>
    public void RelayRefused(ProxyError error) => _relaysRefused.Add(1, Label("error", ProxyErrors.Code(error)));

    private static string Reason(Exception exception) => exception switch
    {
        AuthenticationException => "certificate",
        OperationCanceledException or TimeoutException => "timeout",
        SocketException => "connection",
        _ => "handshake",
    };

    private static void Count(ConcurrentDictionary<string, long> counts, string reason) => counts.AddOrUpdate(reason, 1, static (_, count) => count + 1);

    private static IEnumerable<Measurement<long>> ByReason(ConcurrentDictionary<string, long> counts) =>
        counts.Select(static c => new Measurement<long>(c.Value, Label("reason", c.Key)));

    private static KeyValuePair<string, object?> Label(string name, string value) => new(name, value);

    private static IEnumerable<Measurement<long>> Both(long? received, long? sent)
    {
        yield return new Measurement<long>(received ?? 0, Label("direction", "received"));
        yield return new Measurement<long>(sent ?? 0, Label("direction", "sent"));
    }

    // Servers that never were a cluster are no cluster that has fallen apart, which alerts look for.
    private IEnumerable<Measurement<int>> MeasurePeers() => _expectsOthers || _peers.HadAny ? [new(_peers.Count)] : [];

    private IEnumerable<Measurement<long>> MeasureMembers()
    {
        var members = _gossip is { } gossip ? gossip.Members.Add(gossip.Self) : [];
        foreach (var state in Enum.GetValues<MemberState>())
            yield return new Measurement<long>(members.Count(m => m.State == state), MetricLabel.Of("state", state));
    }

    private IEnumerable<Measurement<long>> MeasureSyncs()
    {
        yield return new Measurement<long>(_gossip?.Counters.Syncs ?? 0, Label("result", "complete"));
        yield return new Measurement<long>(_gossip?.Counters.SyncsFailed ?? 0, Label("result", "failed"));
    }

    private IEnumerable<Measurement<long>> MeasureDropped()
    {
        foreach (var reason in Enum.GetValues<PacketDrop>())
            yield return new Measurement<long>(_gossip?.Counters.Dropped(reason) ?? 0, MetricLabel.Of("reason", reason));
    }
}
