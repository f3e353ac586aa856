using Pico.Model;
using Pico.Server.Limits.Sites;
using Pico.Server.Proxy.Sites;

namespace Pico.Tests.Server.Proxy.Sites;

public sealed class MemoryRuleTests
{
    private const long Heap = 600;
    private static readonly SiteId Store = new(SiteId.Cluster, "store");

    [Theory]
    [InlineData(151, 0, "store")]
    [InlineData(150, 0, null)] // something else has filled the heap
    [InlineData(400, 100, "store")] // the other has ordinary slow readers
    [InlineData(160, 101, "other")] // a steady pool does not pay for another's stalls
    [InlineData(110, 101, "other")]
    public void Site_IsTheCause_IfItsStalledStreamsFillASixthOfTheHeap_OrAllItsStreamsAQuarter(long held, long stalledAtOther, string? cause)
    {
        var largest = new SiteShare(Store, held, HasNeighbour: true);
        var mostStalled = stalledAtOther == 0 ? null : new SiteShare(new(SiteId.Cluster, "other"), stalledAtOther, HasNeighbour: true);

        Assert.Equal(cause is null ? null : new SiteId(SiteId.Cluster, cause), MemoryRule.FindCause(largest, mostStalled, Heap)?.Site);
    }

    [Theory]
    [InlineData(100, false)]
    [InlineData(101, true)]
    public void HealthyEndpoint_WithManyStreams_PaysForItsSitesStalls_OnlyIfIdleStreamsFillASixthToo(long idle, bool isRefused)
    {
        var stalled = new SiteShare(Store, 200, HasNeighbour: true) { HeavyEndpoints = new HashSet<string> { "video" } };
        var all = new SiteShare(Store, 200 + idle, HasNeighbour: true) { HeavyEndpoints = new HashSet<string> { "video", "chat" } };

        var cause = MemoryRule.FindCause(all, stalled, Heap)!;

        Assert.True(MemoryRule.Refuses(cause, "video", isCritical: false));
        Assert.Equal(isRefused, MemoryRule.Refuses(cause, "chat", isCritical: false));
    }

    [Theory]
    [InlineData(1, 64 * 1024, true)]
    [InlineData(100, 1000, false)] // the pool of an API
    [InlineData(256, 0, true)] // idle WebSockets
    public void Endpoint_IsHeavy_ByUnreadBytesOrManyStreams(int streams, long unread, bool isHeavy) =>
        Assert.Equal(isHeavy, MemoryRule.IsHeavy(streams, unread));

    [Theory]
    [InlineData("video", false, true)]
    [InlineData("api", false, false)]
    [InlineData("api", true, true)]
    public void Endpoint_ThatHoldsLittle_IsRefusedOnlyWhenMemoryIsCritical(string endpoint, bool isCritical, bool isRefused)
    {
        var share = new SiteShare(Store, 400, HasNeighbour: true) { HeavyEndpoints = new HashSet<string> { "video" } };

        Assert.Equal(isRefused, MemoryRule.Refuses(share, endpoint, isCritical));
    }
}
