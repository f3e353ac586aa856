using Pico.Model;

namespace Pico.Server.Limits.Sites;

/// <summary>The rule for all resources that sites share: well below a limit nothing changes, and near it the site that holds most pays. It is pure.</summary>
internal static class SiteRule
{
    /// <summary>True if a site that has <paramref name="held"/> of <paramref name="limit"/> dominates the resource.</summary>
    /// <param name="held">What the site holds.</param>
    /// <param name="limit">What all sites may hold.</param>
    /// <param name="hasNeighbour">True if another site has an agent. A site that is alone may use everything.</param>
    public static bool Dominates(long held, long limit, bool hasNeighbour) => hasNeighbour && held > limit / 2;

    /// <summary>Where the last twentieth of <paramref name="limit"/> begins, which a dominating site leaves to the others.</summary>
    public static int ReserveFrom(int limit) => limit - (limit / 20);

    /// <summary>Orders <paramref name="entries"/> for eviction. Each next one is the first of the site whose remaining entries are largest.</summary>
    /// <param name="entries">The entries, the oldest first. Among equal sites, the oldest entry goes.</param>
    /// <param name="siteOf">An entry's site.</param>
    /// <param name="sizeOf">An entry's size.</param>
    public static IEnumerable<T> InEvictionOrder<T>(IEnumerable<T> entries, Func<T, SiteId> siteOf, Func<T, long> sizeOf)
    {
        var sites = new PriorityQueue<Queue<(int Index, T Entry)>, (long NegativeSize, int Oldest)>();
        foreach (var site in entries.Index().GroupBy(each => siteOf(each.Item)))
            sites.Enqueue(new(site), (-site.Sum(each => sizeOf(each.Item)), site.First().Index));

        while (sites.TryDequeue(out var site, out var rank))
        {
            var entry = site.Dequeue().Entry;
            yield return entry;
            if (site.TryPeek(out var next))
                sites.Enqueue(site, (rank.NegativeSize + sizeOf(entry), next.Index));
        }
    }
}
