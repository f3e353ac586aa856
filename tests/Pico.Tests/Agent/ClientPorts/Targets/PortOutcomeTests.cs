using Pico.Agent.ClientPorts.Targets;
using Pico.Tests.Fixtures.Tunnel;

namespace Pico.Tests.Agent.ClientPorts.Targets;

public sealed class PortOutcomeTests
{
    [Theory]
    [InlineData(1, null)]
    [InlineData(3, "cut")]
    public async Task Cut_ThatIsRecordedLate_CountsFromWhenItHappened(long cutAt, string? expected)
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (stream, _) = await pair.OpenAsync(TestContext.Current.CancellationToken);
        var outcome = new PortOutcome();
        outcome.RecordOpen(stream, began: 2);

        outcome.RecordFailure("cut", cutAt);

        Assert.Equal(expected, await outcome.FindFailureAsync(new TestClock(), TestContext.Current.CancellationToken));
    }
}
