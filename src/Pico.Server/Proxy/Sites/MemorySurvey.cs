using Pico.Server.Limits.Sites;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Sites;

namespace Pico.Server.Proxy.Sites;

/// <summary>Adds up the memory of each site's streams for <see cref="MemoryRule"/>.</summary>
internal static class MemorySurvey
{
    /// <summary>Returns the site because of which memory is short; null if there is none.</summary>
    /// <param name="routes">Knows the endpoints' sites.</param>
    /// <param name="streams">Each stream's unread bytes. They are listed only once: thousands take milliseconds, for which other clients wait.</param>
    /// <param name="heap">The heap's limit.</param>
    public static SiteShare? FindCause(RouteTable routes, IEnumerable<(string EndpointId, long Unread)> streams, long heap)
    {
        var endpoints = streams.AggregateBy(static stream => stream.EndpointId, default(Sum), static (sum, stream) => sum.Add(stream.Unread)).ToList();
        var largest = FindLargest(static sum => sum.Cost, static sum => MemoryRule.IsHeavy(sum.Streams, sum.Unread));
        var mostStalled = FindLargest(static sum => sum.StalledCost, static sum => MemoryRule.IsStalled(sum.Unread));
        return MemoryRule.FindCause(largest, mostStalled, heap);

        SiteShare? FindLargest(Func<Sum, long> costOf, Func<Sum, bool> isHeavy)
        {
            if (SiteSurvey.FindLargestIn(routes, endpoints.Select(endpoint => (endpoint.Key, costOf(endpoint.Value)))) is not { } share)
                return null;
            var heavy = endpoints.Where(endpoint => isHeavy(endpoint.Value)).Select(static endpoint => endpoint.Key);
            return share with { HeavyEndpoints = heavy.ToHashSet() };
        }
    }

    private readonly record struct Sum(int Streams, long Unread, long Cost, long StalledCost)
    {
        public Sum Add(long unread) => new(Streams + 1, Unread + unread, Cost + MemoryRule.CostOf(unread), StalledCost + MemoryRule.CostIfStalled(unread));
    }
}
