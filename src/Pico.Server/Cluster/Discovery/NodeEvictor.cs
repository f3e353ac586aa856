using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Gossip;
using Pico.Model;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;

namespace Pico.Server.Cluster.Discovery;

/// <summary>
/// Evicts nodes on dead machines long before the platform notices, so that load balancers stop sending them clients. A failed node is evicted only
/// if: (1) its pod still exists and runs no newer instance; (2) its machine does not answer (the platform handles crashed or slow processes); (3)
/// more than half of all nodes' machines answer, so that an isolated minority never evicts the rest. The platform limits concurrent evictions.
/// </summary>
internal sealed partial class NodeEvictor(
    ClusterOptions options, NodeIdentity node, DiscoveredNodes nodes, PeerDirectory peers, ClusterMetrics metrics, TimeProvider time, ILogger<NodeEvictor> logger) : IDisposable
{
    /// <summary>So many nodes ask, the first by their IDs, one after the other: that is enough, should some of them die too.</summary>
    internal const int MaxAskers = 3;

    /// <summary>How much later than the one before each of them begins.</summary>
    internal static readonly TimeSpan Turn = TimeSpan.FromSeconds(1);

    /// <summary>After that it is left to who watches over machines.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>Who is asked for an eviction has so long for an answer.</summary>
    private static readonly TimeSpan TimeToAsk = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(8);

    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<string, PeerNode> _places = new(StringComparer.Ordinal); // that are looked after

    /// <summary>Starts watching for failed nodes if eviction is enabled.</summary>
    public void Start()
    {
        if (options.Discovery is not { Evicts: true } discovery)
            return;
        var stop = _stop.Token;
        peers.Went += (peer, reason) =>
        {
            if (reason == MemberDownReason.Failed && peer.Facts is { Place.Length: > 0 } facts)
                ProcessLoop.Start("evicting the pod of an unreachable server", () => LookAfterAsync(discovery, peer, facts.Place, stop), time, stop);
        };
    }

    /// <summary>True while it is to be seen what becomes of a place whose node failed.</summary>
    internal bool IsLookingAfter(string place) => _places.ContainsKey(place);

    /// <inheritdoc/>
    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private async Task LookAfterAsync(INodeDiscovery discovery, PeerNode peer, string place, CancellationToken stop)
    {
        if (!_places.TryAdd(place, peer))
            return;
        try
        {
            using var patience = new CancellationTokenSource(Patience, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, stop);
            await Task.Delay(Math.Min(Before(), MaxAskers) * Turn, time, either.Token);
            for (var pause = FirstPause; !await IsSettledAsync(discovery, peer, place, either.Token); pause = pause < LongestPause ? 2 * pause : pause)
                await Task.Delay(pause * (0.5 + (Random.Shared.NextDouble() / 2)), time, either.Token);
        }
        catch (OperationCanceledException)
        {
            // This node ends, or the other has been left to others.
        }
        finally
        {
            _places.TryRemove(place, out _);
        }
    }

    /// <summary>Does what can be done for the place now. True if nothing is left to do.</summary>
    internal async Task<bool> IsSettledAsync(INodeDiscovery discovery, PeerNode peer, string place, CancellationToken stop)
    {
        if (!IsMissing(peer, place, out var missing)) // 1
            return true;
        if (Before() >= MaxAskers || !await IsSilentAsync(peer.Member.Address, missing, stop) || !await IsMajorityAsync(stop)) // 2, 3
            return false;
        if (!IsMissing(peer, place, out missing))
            return true;

        using var deadline = new CancellationTokenSource(TimeToAsk, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, stop);
        try
        {
            if (!await discovery.EvictAsync(missing, either.Token))
            {
                LogNotNow(missing.NodeId, missing.Instance);
                return false;
            }

            metrics.Evicted();
            LogEvicted(missing.NodeId, missing.Instance, peer.Member.Address);
            return true;
        }
        catch (Exception exception) when (exception is not OperationCanceledException || !stop.IsCancellationRequested)
        {
            LogNotEvicted(
                missing.NodeId, missing.Instance, deadline.IsCancellationRequested ? $"no response within {TimeToAsk.TotalSeconds:0} s" : exception.Message);
            return false;
        }
    }

    /// <summary>How many ask before this node does.</summary>
    private int Before() => peers.All.Count(p => p.IsUsable && string.CompareOrdinal(p.Life.NodeId, node.Id) < 0);

    private bool IsMissing(PeerNode peer, string place, [NotNullWhen(true)] out DiscoveredNode? missing) =>
        nodes.TryGet(place, out missing) && !missing.IsLeaving && !peers.All.Any(p => p.Life == peer.Life || p.Facts?.Place == place);

    // The place may have got another address since the node was heard of.
    private async Task<bool> IsSilentAsync(IPEndPoint address, DiscoveredNode missing, CancellationToken stop)
    {
        var addresses = missing.Addresses.Select(a => new IPEndPoint(a, address.Port)).Append(address).Distinct();
        return (await AskAsync(addresses, stop)).All(static s => s == MachineState.Silent);
    }

    // Places that have no address yet are no part that could have been cut off.
    private async Task<bool> IsMajorityAsync(CancellationToken stop)
    {
        var places = nodes.Staying.Where(static n => n.Addresses.Count > 0).Select(static n => n.Instance).ToHashSet(StringComparer.Ordinal);
        var others = peers.All.Where(p => p.IsUsable && places.Contains(p.Facts!.Place)).DistinctBy(static p => p.Facts!.Place).Select(static p => p.Member.Address);
        var answer = (await AskAsync(others, stop)).Count(static s => s == MachineState.Answers) + (places.Contains(node.Place) ? 1 : 0);
        return 2 * answer > places.Count;
    }

    private Task<MachineState[]> AskAsync(IEnumerable<IPEndPoint> addresses, CancellationToken stop) =>
        Task.WhenAll(addresses.Select(address => MachineProbe.AskAsync(address, time, stop)));

    [LoggerMessage(2618, LogLevel.Warning,
        "The pod of server {Node} ({Instance}) was evicted: other servers cannot reach it, and its Kubernetes node is not responding at {Address}.")]
    private partial void LogEvicted(string node, string instance, IPEndPoint address);

    [LoggerMessage(2619, LogLevel.Information,
        "Eviction of unreachable server {Node} ({Instance}) was refused (disruption budget), or its pod is already gone; will retry.")]
    private partial void LogNotNow(string node, string instance);

    [LoggerMessage(2620, LogLevel.Warning, "Cannot evict unreachable server {Node} ({Instance}); will retry: {Reason}")]
    private partial void LogNotEvicted(string node, string instance, string reason);
}
