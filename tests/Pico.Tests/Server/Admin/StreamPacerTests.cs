using Pico.Server.Admin.Fleet;
using Pico.Server.Admin.Streaming;

namespace Pico.Tests.Server.Admin;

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
                await AssertWaitsAsync(pacer, StreamPacer.Coalescing, hasChange: true);
            await AssertWaitsAsync(pacer, Pause, hasChange: true);
            await AssertWaitsAsync(pacer, Pause, hasChange: false);
        }
    }

    private async Task AssertWaitsAsync(StreamPacer pacer, TimeSpan expected, bool hasChange)
    {
        var waiting = pacer.WaitAsync(Pause, TestContext.Current.CancellationToken);
        if (hasChange)
            _changes.Raise();
        await _clock.ElapseAsync(expected);
        await waiting.WaitAsync(TimeSpan.FromSeconds(30), PacedClock.Shared, TestContext.Current.CancellationToken);
    }
}
