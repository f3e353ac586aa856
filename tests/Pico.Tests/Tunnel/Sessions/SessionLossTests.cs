using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Tests.Tunnel.Sessions;

/// <summary>What the ends of a session do when a leg is lost, in simulated time.</summary>
public sealed class SessionLossTests
{
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);

    [Theory]
    [InlineData(StreamError.PathLost, 60)]
    [InlineData(StreamError.Cancelled, 60)]
    [InlineData(StreamError.Internal, 60)]
    [InlineData(StreamError.EndLost, 5)]
    public async Task Agent_WhoseLegIsReset_WaitsAsLongAsTheCodeSays(StreamError code, int seconds)
    {
        await using var pair = await SessionPair.CreateAsync(new Wire());
        pair.Forwarder.Legs.Current.Abort(code);
        await SessionPair.WaitAsync(pair.Agent, static legs => legs.IsWaiting);

        pair.Time.Advance(TimeSpan.FromSeconds(seconds) - Moment);
        Assert.True(pair.Agent.Legs.IsWaiting);
        pair.Time.Advance(Moment);

        var broken = await Assert.ThrowsAsync<StreamException>(() => SessionPair.ReadAsync(pair.Agent));
        Assert.Contains($"within {seconds} s", broken.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(StreamError.AccessWithdrawn)]
    [InlineData(StreamError.CustomerSuspended)]
    [InlineData(StreamError.ServiceReset)]
    public async Task Reset_WithAFinalCode_EndsTheSession_AndNoResumeRevivesIt(StreamError code)
    {
        await using var pair = await SessionPair.CreateAsync(new Wire());
        pair.Forwarder.Legs.Current.Abort(code);

        Assert.Equal(code, (await Assert.ThrowsAsync<StreamException>(() => SessionPair.ReadAsync(pair.Agent))).Error);
        Assert.Equal(StreamError.UnknownSession, await pair.ResumeAsync(new Wire()));
    }

    [Fact]
    public async Task LastBytesAndEnd_ThatALostLegHasSwallowed_StillArrive()
    {
        var wire = new Wire();
        await using var pair = await SessionPair.CreateAsync(wire);
        wire.Silence();
        await pair.Forwarder.WriteAsync("COMMIT"u8.ToArray());
        pair.Forwarder.CompleteOutput();
        wire.Cut();
        await SessionPair.WaitAsync(pair.Forwarder, static legs => legs.IsWaiting);

        Assert.Equal(StreamError.None, await pair.ResumeAsync(new Wire()));
        Assert.Equal("COMMIT"u8.ToArray(), await SessionPair.ReadAsync(pair.Agent));
    }

    [Fact]
    public async Task ResetOfTheClient_ThatItsLegSwallows_IsRememberedForTheNext_ButNotForEver()
    {
        var wire = new Wire();
        await using var pair = await SessionPair.CreateAsync(wire);
        wire.Silence();
        pair.Forwarder.Abort(StreamError.ServiceReset);
        await pair.Forwarder.DisposeAsync();

        Assert.True(pair.Forwarder.Legs.NeedsLeg);
        Assert.Equal(StreamError.UnknownSession, await pair.ResumeAsync(new Wire()));
        Assert.Equal(StreamError.ServiceReset, pair.Agent.Error);
        pair.Time.Advance(SessionWait.ForPath);
        Assert.True(pair.Forwarder.Legs.IsOver);
    }

    [Fact]
    public async Task FormerLeg_ThatItsReaderClosesInTheMiddleOfAMove_IsResetAsMoved()
    {
        var wire = new Wire();
        await using var pair = await SessionPair.CreateAsync(wire);
        await pair.Agent.WriteAsync("row"u8.ToArray());
        var (former, read) = (pair.Forwarder.Legs.Current, await pair.Forwarder.ReadAsync(TestContext.Current.CancellationToken));
        wire.Silence();
        var (leg, _) = await pair.SendAsync(pair.AskInVain(), new Wire());
        // This PROGRESS calls Troubled after the new leg has taken over, and before the former one is reset.
        pair.Agent.Legs.Current.Leg!.Send(new(0, AsksToMove: true));
        await pair.Agent.WriteAsync("behind it"u8.ToArray());
        await Eventually.TrueAsync(() => leg!.Tunnel.Bytes.Received == "rowbehind it".Length);
        var errorAtClose = StreamError.None;
        pair.Forwarder.Legs.Troubled = () =>
        {
            pair.Forwarder.Legs.Troubled = null;
            pair.Forwarder.Advance(read.Buffer);
            errorAtClose = former.Error;
        };

        pair.Forwarder.Legs.Resume(leg!);

        Assert.Equal(StreamError.Moved, errorAtClose);
    }

    [Fact]
    public async Task ResetOfTheClient_WhileThereIsNoLeg_ReachesTheAgentOnTheNext()
    {
        var wire = new Wire();
        await using var pair = await SessionPair.CreateAsync(wire);
        wire.Cut();
        await SessionPair.WaitAsync(pair.Forwarder, static legs => legs.IsWaiting);
        pair.Forwarder.Abort(StreamError.ServiceReset);

        Assert.True(pair.Forwarder.Legs.NeedsLeg);
        await pair.ResumeAsync(new Wire());
        Assert.Equal(StreamError.ServiceReset, (await Assert.ThrowsAsync<StreamException>(() => SessionPair.ReadAsync(pair.Agent))).Error);
    }

    [Theory]
    [InlineData(TunnelError.TransportLost, 0, 60, 60)]
    [InlineData(TunnelError.PingTimeout, 26, 34, 34)]
    [InlineData(TunnelError.PingTimeout, 120, null, null)]
    [InlineData(TunnelError.Unauthorized, 0, null, null)]
    [InlineData(TunnelError.TokenExpired, 0, null, 60)] // a forwarder's tunnel outlives its token, so something else has ended it
    [InlineData(TunnelError.TokenExpired, 26, null, 34)]
    public void Wait_AfterTheOwnTunnelHasEnded_CountsFromTheLastSignOfLife(TunnelError end, int silence, int? ofAgent, int? ofForwarder)
    {
        Assert.Equal((ofAgent, ofForwarder), (Seconds(isAgent: true), Seconds(isAgent: false)));

        int? Seconds(bool isAgent) =>
            (int?)SessionWait.After(StreamError.TunnelLost, end, TimeSpan.FromSeconds(silence), isConfirmed: true, isFirst: true, isAgent)?.TotalSeconds;
    }

    [Fact]
    public void Wait_ForAForwarderThatMayNotKnowOfTheSession_IsNone() =>
        Assert.Null(SessionWait.After(StreamError.PathLost, tunnelEnd: null, TimeSpan.Zero, isConfirmed: false, isFirst: true, isAgent: true));
}
