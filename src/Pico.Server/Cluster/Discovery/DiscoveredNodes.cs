using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Pico.Model;

namespace Pico.Server.Cluster.Discovery;

/// <summary>The nodes that somebody outside of the gossip knows of, by their place, as it told last. From any thread.</summary>
internal sealed class DiscoveredNodes(TimeProvider time)
{
    private readonly ConcurrentDictionary<string, DiscoveredNode> _nodes = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _readySince = new(StringComparer.Ordinal); // under _lock
    private WatchState _watch; // under _lock

    /// <summary>How current the nodes are.</summary>
    public WatchState Watch
    {
        get
        {
            lock (_lock)
                return _watch;
        }
    }

    /// <summary>All of them at this moment.</summary>
    public IReadOnlyList<DiscoveredNode> All => [.. _nodes.Values];

    /// <summary>Those that are not about to end.</summary>
    public IEnumerable<DiscoveredNode> Staying => _nodes.Values.Where(static n => !n.IsLeaving);

    /// <summary>There is such a node, or it has changed.</summary>
    public void Set(DiscoveredNode node)
    {
        _nodes[node.Instance] = node;
        lock (_lock)
        {
            if (node is { IsReady: true, IsLeaving: false })
                _readySince.TryAdd(node.Instance, time.GetTimestamp());
            else
                _readySince.Remove(node.Instance);
        }
    }

    /// <summary>A place is gone for good.</summary>
    public void Remove(string place)
    {
        _nodes.TryRemove(place, out _);
        lock (_lock)
            _readySince.Remove(place);
    }

    /// <summary>How long a place has been seen ready and not leaving; zero if it is not.</summary>
    public TimeSpan ReadyTimeOf(string place)
    {
        lock (_lock)
            return _readySince.TryGetValue(place, out var since) ? time.GetElapsedTime(since) : TimeSpan.Zero;
    }

    /// <summary>Counts <see cref="ReadyTimeOf"/> from now.</summary>
    public void RestartReadyTime(string place)
    {
        lock (_lock)
        {
            if (_readySince.ContainsKey(place))
                _readySince[place] = time.GetTimestamp();
        }
    }

    /// <inheritdoc cref="INodeObserver.OnListed"/>
    public void NoteListed()
    {
        lock (_lock)
            _watch = _watch with { HasListed = true, DownSince = null };
    }

    /// <summary>Discovery has failed.</summary>
    public void NoteFailure()
    {
        lock (_lock)
            _watch = _watch with { Failures = _watch.Failures + 1, DownSince = _watch.DownSince ?? time.GetTimestamp() };
    }

    /// <summary>Finds the node of a place.</summary>
    public bool TryGet(string place, [NotNullWhen(true)] out DiscoveredNode? node) => _nodes.TryGetValue(place, out node);
}

/// <summary>How current the discovered nodes are.</summary>
/// <param name="HasListed">True once all nodes were reported.</param>
/// <param name="DownSince">The timestamp of the first failure since the last list; null if there was none.</param>
/// <param name="Failures">How often discovery has failed since the start.</param>
internal readonly record struct WatchState(bool HasListed, long? DownSince, long Failures);
