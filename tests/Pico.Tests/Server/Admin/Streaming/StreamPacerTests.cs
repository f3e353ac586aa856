using Pico.Server.Admin.Fleet;
using Pico.Server.Admin.Streaming;

namespace Pico.Tests.Server.Admin.Streaming;

public sealed class StreamPacerTests
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    private readonly TestClock _clock = new();
    private readonly FleetChanges _changes = new();

    [Fact]
    public async Task Pause_WhileTheFleetChanges_EndsEarlyOnlyAfterACalmOne()
    {
        var pacer = new StreamPacer(_changes, _clock);
        for (var round = 0; round < 2; round++)
        {
            for (var i = 0; i < StreamPacer.MaxEarly; i++)
                await AssertWaitsAsync(pacer, endsEarly: true, hasChange: true);
            await AssertWaitsAsync(pacer, endsEarly: false, hasChange: true);
            await AssertWaitsAsync(pacer, endsEarly: false, hasChange: false);
        }
    }

    private async Task AssertWaitsAsync(StreamPacer pacer, bool endsEarly, bool hasChange)
    {
        var waiting = pacer.WaitAsync(Pause, TestContext.Current.CancellationToken);
        var armed = endsEarly ? _clock.WhenNextTimerAsync(typeof(StreamPacer)) : _clock.WhenTimerAsync(typeof(StreamPacer));
        var expected = endsEarly ? StreamPacer.Coalescing : Pause;
        if (hasChange)
            _changes.Raise();
        Assert.Equal(expected, await armed);
        _clock.Advance(expected);
        await waiting.WaitAsync(TimeSpan.FromSeconds(30), PacedClock.Shared, TestContext.Current.CancellationToken);
    }
}
