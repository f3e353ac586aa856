namespace Pico.Server.Tunnels;

/// <summary>
/// The tunnels without a connection, of which a full node ends an idle one to admit another. After a balancer's restart all tunnels wait, and
/// nearly all have streams. So a search examines only a few, and moves the busy ones to the end: the next search goes on with the others.
/// The caller locks.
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

    /// <summary>Adds a tunnel. An idle one is found by the next search, and one that becomes idle later within a round of searches.</summary>
    public void Add(T tunnel)
    {
        Remove(tunnel);
        if (!_byIdentity.TryGetValue(identityOf(tunnel), out var own))
            _byIdentity[identityOf(tunnel)] = own = [];
        _places[tunnel] = isIdle(tunnel) ? (_all.AddFirst(tunnel), own.AddFirst(tunnel)) : (_all.AddLast(tunnel), own.AddLast(tunnel));
    }

    /// <summary>Removes a tunnel, if it is there.</summary>
    public void Remove(T tunnel)
    {
        if (!_places.Remove(tunnel, out var places))
            return;
        _all.Remove(places.InAll);
        var own = places.InOwn.List!;
        own.Remove(places.InOwn);
        if (own.Count == 0)
            _byIdentity.Remove(identityOf(tunnel));
    }

    /// <summary>Removes and gives an idle tunnel of <paramref name="identity"/>, or of anybody if that is null. Null if it finds none.</summary>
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
