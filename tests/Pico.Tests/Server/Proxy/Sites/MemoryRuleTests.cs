using Pico.Model;
using Pico.Server.Limits.Sites;
using Pico.Server.Proxy.Sites;

namespace Pico.Tests.Server.Proxy.Sites;

public sealed class MemoryRuleTests
{
    private const long Heap = 600;
    private static readonly SiteId Store = new(SiteId.Cluster, "store");

    [Theory]
    [InlineData(151, 151, true, true, true)]
    [InlineData(150, 150, true, false, false)] // something else has filled the heap
    [InlineData(160, 310, true, true, true)] // two sites have stalled
    [InlineData(50, 300, true, false, false)] // many have
    [InlineData(400, 400, false, true, false)] // nobody else needs the memory
    public void Site_IsSingledOut_OnlyIfItsStreamsFillAQuarterOfTheHeap(long held, long total, bool hasNeighbour, bool isCause, bool dominates)
    {
        var share = new SiteShare(Store, held, total, hasNeighbour);

        Assert.Equal((isCause, dominates), (MemoryRule.IsCause(share, Heap), MemoryRule.Dominates(share, Heap)));
    }

    [Theory]
    [InlineData(1, 64 * 1024, true)]
    [InlineData(100, 1000, false)] // the pool of an API
    [InlineData(256, 0, true)] // idle WebSockets
    public void Endpoint_IsHeavy_ByUnreadBytesOrManyStreams(int streams, long unread, bool isHeavy) => Assert.Equal(isHeavy, MemoryRule.IsHeavy(streams, unread));

    [Theory]
    [InlineData("video", false, true)]
    [InlineData("api", false, false)]
    [InlineData("api", true, true)]
    public void Endpoint_ThatHoldsLittle_IsRefusedOnlyWhenMemoryIsCritical(string endpoint, bool isCritical, bool isRefused)
    {
        var share = new SiteShare(Store, 400, 400, HasNeighbour: true) { HeavyEndpoints = new HashSet<string> { "video" } };

        Assert.Equal(isRefused, MemoryRule.Refuses(share, endpoint, isCritical));
    }
}
