using Pico.Model;
using Pico.Server.Limits.Sites;

namespace Pico.Tests.Server.Limits.Sites;

public sealed class SiteRuleTests
{
    [Theory]
    [InlineData(51, 100, true, true)]
    [InlineData(50, 100, true, false)]
    [InlineData(11, 21, true, true)]
    [InlineData(10, 21, true, false)]
    [InlineData(100, 100, false, false)]
    public void Site_Dominates_WithOverHalfOfTheLimit_UnlessItIsAlone(int held, int limit, bool hasNeighbour, bool dominates) =>
        Assert.Equal(dominates, SiteRule.Dominates(held, limit, hasNeighbour));

    [Theory]
    [InlineData(50_000, 47_500)]
    [InlineData(20, 19)]
    [InlineData(19, 19)]
    public void Reserve_IsTheLastTwentieth(int limit, int from) => Assert.Equal(from, SiteRule.ReserveFrom(limit));

    [Fact]
    public void Eviction_AlwaysTakesTheOldestEntryOfALargestSite()
    {
        var random = TestSeed.CreateRandom();
        var left = Enumerable.Range(0, 300).Select(age => (Age: age, Site: $"s{random.Next(random.Next(1, 8))}", Size: random.Next(1, 50))).ToList();

        foreach (var entry in SiteRule.InEvictionOrder([.. left], each => new SiteId(SiteId.Cluster, each.Site), each => each.Size))
        {
            var sizes = left.GroupBy(each => each.Site).ToDictionary(site => site.Key, site => site.Sum(each => each.Size));
            Assert.Equal(left.First(each => sizes[each.Site] == sizes.Values.Max()), entry);
            left.Remove(entry);
        }

        Assert.Empty(left);
    }
}
