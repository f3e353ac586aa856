namespace Pico.Server.Tunnels;

/// <summary>
/// The tunnels that are waiting to resume. A full node evicts an idle one to admit a new tunnel. After a balancer's restart all tunnels wait, and nearly all
/// have streams. So each search examines only a few, and moves busy ones to the back of the list. The caller must hold a lock.
/// </summary>
/// <typeparam name="T">A tunnel.</typeparam>
/// <param name="identityOf">Names a tunnel's credential.</param>
/// <param name="isIdle">True for a tunnel that may be ended.</param>
internal sealed class WaitingTunnels<T>(Func<T, string> identityOf, Predicate<T> isIdle)
    where T : class
{
    /// <summary>How many tunnels one search examines.</summary>
    public const int MaxExamined = 32;

    private readonly LinkedList<T> _all = [];
    private readonly Dictionary<string, LinkedList<T>> _byIdentity = new(StringComparer.Ordinal);
    private readonly Dictionary<T, (LinkedListNode<T> InAll, LinkedListNode<T> InOwn)> _places = [];

    /// <summary>Adds a tunnel, at the front if it is idle. A tunnel that becomes idle later is found as searches rotate the list.</summary>
    public void Add(T tunnel)
    {
        Remove(tunnel);
        if (!_byIdentity.TryGetValue(identityOf(tunnel), out var own))
            _byIdentity[identityOf(tunnel)] = own = [];
        _places[tunnel] = isIdle(tunnel) ? (_all.AddFirst(tunnel), own.AddFirst(tunnel)) : (_all.AddLast(tunnel), own.AddLast(tunnel));
    }

    /// <summary>Removes a tunnel, and returns false if it was not there.</summary>
    public bool Remove(T tunnel)
    {
        if (!_places.Remove(tunnel, out var places))
            return false;
        _all.Remove(places.InAll);
        var own = places.InOwn.List!;
        own.Remove(places.InOwn);
        if (own.Count == 0)
            _byIdentity.Remove(identityOf(tunnel));
        return true;
    }

    /// <summary>Removes and returns an idle tunnel of <paramref name="identity"/>, or of any identity if null. Returns null if none is found.</summary>
    public T? TakeIdle(string? identity)
    {
        var candidates = identity is null ? _all : _byIdentity.GetValueOrDefault(identity);
        for (var left = Math.Min(candidates?.Count ?? 0, MaxExamined); left > 0; left--)
        {
            var first = candidates!.First!;
            if (isIdle(first.Value))
            {
                Remove(first.Value);
                return first.Value;
            }

            candidates.Remove(first);
            candidates.AddLast(first);
        }

        return null;
    }
}
