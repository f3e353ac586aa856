using Pico.Server.Proxy.Sites;
using Pico.Server.Upstreams;

namespace Pico.Tests.Server.Proxy.Sites;

public sealed class MemorySurveyTests
{
    private const long Heap = 96 * 1024 * 1024;
    private const long Stalled = 64 * 1024;

    [Fact]
    public void Survey_VisitsEachStreamOnce()
    {
        var visits = 0;
        var streams = Enumerable.Range(0, 1000).Select(_ =>
        {
            visits++;
            return ("video", Stalled);
        });

        var cause = MemorySurvey.FindCause(new RouteTable(), streams, Heap);

        Assert.Equal(1000 * MemoryRule.CostOf(Stalled), cause?.Held);
        Assert.Equal(1000, visits);
    }

    [Theory]
    [InlineData(0, 300, null)]
    [InlineData(200, 300, "video")]
    [InlineData(200, 1500, "chat video")]
    [InlineData(0, 2500, "chat")]
    public void Survey_NamesTheEndpointsThatFillMemory(int stalled, int idle, string? heavy)
    {
        (string, long)[] streams = [.. Enumerable.Repeat(("video", Stalled), stalled), .. Enumerable.Repeat(("chat", 0L), idle), ("api", 100)];

        var cause = MemorySurvey.FindCause(new RouteTable(), streams, Heap);

        Assert.Equal(heavy?.Split(' '), cause?.HeavyEndpoints.Order(StringComparer.Ordinal));
    }
}
