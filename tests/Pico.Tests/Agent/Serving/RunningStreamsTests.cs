using Pico.Agent.Serving;

namespace Pico.Tests.Agent.Serving;

public sealed class RunningStreamsTests
{
    [Fact]
    public async Task WhenNone_WaitsUntilTheLastStreamHasEnded()
    {
        var running = new RunningStreams();
        await running.WhenNoneAsync(CancellationToken.None);
        running.Begin();
        running.Begin();
        var none = running.WhenNoneAsync(CancellationToken.None);
        running.End();
        Assert.False(none.IsCompleted);
        Assert.Equal(1, running.Count);
        running.End();
        await none.WaitAsync(TimeSpan.FromSeconds(10), PacedClock.Shared);
        Assert.Equal(0, running.Count);
    }

    [Fact]
    public async Task WhenNone_OfSomeKinds_IgnoresTheOthers()
    {
        var (running, request, tcp) = (new RunningStreams(), new StreamKind(1, IsLong: false), new StreamKind(2, IsLong: true, IsTcp: true));
        running.Begin(request);
        running.Begin(tcp);
        var onlyTcp = running.WhenNoneAsync(kind => !kind.IsTcp, TestContext.Current.CancellationToken);
        Assert.False(onlyTcp.IsCompleted);

        running.End(request);

        await onlyTcp;
        Assert.Equal([tcp], running.Kinds);
    }

    [Fact]
    public async Task WhenNone_GivesUpWithItsToken()
    {
        var running = new RunningStreams();
        running.Begin();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running.WhenNoneAsync(new CancellationToken(canceled: true)));
    }
}
