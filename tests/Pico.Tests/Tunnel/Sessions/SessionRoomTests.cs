using System.Security.Cryptography;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Tests.Tunnel.Sessions;

/// <summary>Sessions with little room for their logs, over real tunnels. The clock stands still, so no acknowledgement comes by a tick.</summary>
public sealed class SessionRoomTests
{
    private const int KiB = 1024;

    [Fact(Timeout = 60_000)]
    public async Task Sender_ThatWaitsForRoom_IsAcknowledgedWithoutATick()
    {
        await using var pair = await SessionPair.CreateAsync(new Wire(), budget: 0);
        var dump = RandomNumberGenerator.GetBytes(1024 * KiB);

        var writing = pair.Agent.WriteAsync(dump).AsTask();

        Assert.Equal(dump, await SessionPair.ReadAsync(pair.Forwarder, dump.Length));
        await writing.WaitAsync(TestContext.Current.CancellationToken);
    }

    [Fact(Timeout = 60_000)]
    public async Task StalledTransfer_Waits_AndMovesWithAllItsBytes()
    {
        await using var pair = await SessionPair.CreateAsync(new Wire(), budget: 128 * KiB);
        var dump = RandomNumberGenerator.GetBytes(300 * KiB);
        var writing = pair.Agent.WriteAsync(dump).AsTask();
        pair.Time.Advance(SessionSender.StalledAfter);

        Assert.Equal((false, 64 * KiB), (writing.IsCompleted, pair.AgentKeeper.Held));
        Assert.Equal(StreamError.None, await pair.ResumeAsync(new Wire()));
        Assert.Equal(dump, await SessionPair.ReadAsync(pair.Forwarder, dump.Length));
        await writing.WaitAsync(TestContext.Current.CancellationToken);
    }

    [Theory(Timeout = 60_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task StalledTransfer_WhoseLogWasDropped_IsProtectedAgainWhenItsReaderHasCaughtUp(bool catchesUp)
    {
        var wire = new Wire();
        await using var pair = await SessionPair.CreateAsync(wire, budget: 256 * KiB);
        var dump = RandomNumberGenerator.GetBytes(120 * KiB);
        await pair.Agent.WriteAsync(dump);
        for (var i = 0; i < 5; i++)
            _ = (await pair.BeginAsync(new Wire())).Agent.WriteAsync(dump).AsTask();
        pair.Time.Advance(SessionSender.StalledAfter);
        var (reader, writer) = await pair.BeginAsync(new Wire());
        await Task.WhenAll(writer.WriteAsync(dump).AsTask(), SessionPair.ReadAsync(reader, dump.Length));
        Assert.Equal(0, pair.AgentKeeper.UnprotectedCount);
        pair.Time.Advance(TimeSpan.FromSeconds(1));
        await Task.WhenAll(writer.WriteAsync(dump).AsTask(), SessionPair.ReadAsync(reader, dump.Length));
        Assert.Equal(1, pair.AgentKeeper.UnprotectedCount);

        Assert.Equal(StreamError.SessionBehind, await pair.ResumeAsync(new Wire()));
        if (catchesUp)
            Assert.Equal(dump, await SessionPair.ReadAsync(pair.Forwarder, dump.Length));
        wire.Cut();
        await SessionPair.WaitAsync(pair.Forwarder, static legs => legs.IsWaiting).WaitAsync(TestContext.Current.CancellationToken);

        Assert.Equal(catchesUp ? StreamError.None : StreamError.UnknownSession, await pair.ResumeAsync(new Wire()));
    }
}
