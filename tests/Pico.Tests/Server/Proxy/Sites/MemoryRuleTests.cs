using Pico.Server.Proxy.Sites;

namespace Pico.Tests.Server.Proxy.Sites;

public sealed class MemoryRuleTests
{
    /// <summary>The figures of a server with the chart's 2 GiB, counted in HTTP requests.</summary>
    private const long LastTenth = 6200, Limit = 6680;

    [Theory]
    [InlineData(6200, 6200, true)] // it is alone, and not in the last tenth
    [InlineData(6201, 6201, false)]
    [InlineData(6201, 600, false)] // one of ten
    [InlineData(6201, 119, true)]
    [InlineData(6600, 119, false)]
    [InlineData(6600, 20, true)]
    [InlineData(6680, 0, true)]
    public void Endpoint_InTheLastTenth_IsAdmittedOnlyIfItHoldsLittle(long held, long ofEndpoint, bool isAdmitted) =>
        Assert.Equal(isAdmitted, MemoryRule.Admits(ofEndpoint, held, LastTenth, Limit));

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, true)]
    [InlineData(5, true)]
    [InlineData(70, true)]
    [InlineData(300, true)]
    [InlineData(5, false)]
    [InlineData(15, false)]
    public void HungServices_TogetherOrInTurn_LeaveRoomForAnEndpointThatHoldsLittle(int count, bool areTogether)
    {
        var random = TestSeed.CreateRandom();
        var (hung, held) = (new long[count], 0L);
        List<int> flooded = [.. Enumerable.Range(0, count)];
        while (flooded.Count > 0)
        {
            var next = flooded[areTogether ? random.Next(flooded.Count) : 0];
            if (MemoryRule.Admits(hung[next], held, LastTenth, Limit))
                (hung[next], held) = (hung[next] + 1, held + 1);
            else
                flooded.Remove(next);
        }

        Assert.InRange(held, LastTenth, Limit - 5);
        Assert.True(MemoryRule.Admits(ofEndpoint: 1, held + 1, LastTenth, Limit));
    }
}
