using Pico.Model;
using Pico.Server.Limits.Sites;
using Pico.Server.Proxy.Sites;

namespace Pico.Tests.Server.Proxy.Sites;

public sealed class MemoryRuleTests
{
    private const long Limit = 1000;

    [Theory]
    [InlineData(900, 900, 900, true, false)] // not near the limit
    [InlineData(901, 600, 600, true, true)]
    [InlineData(901, 600, 1, true, false)] // the site's quiet endpoint
    [InlineData(951, 600, 1, true, true)]
    [InlineData(999, 500, 500, true, false)] // others hold half
    [InlineData(999, 999, 999, false, false)] // it is alone
    public void Endpoint_IsRefused_OnlyNearTheLimitAndForASiteThatDominates(long held, long ofSite, long ofEndpoint, bool hasNeighbour, bool isRefused) =>
        Assert.Equal(isRefused, MemoryRule.Refuses(new SiteShare(SiteId.Others, ofSite, hasNeighbour), ofEndpoint, held, Limit));
}
