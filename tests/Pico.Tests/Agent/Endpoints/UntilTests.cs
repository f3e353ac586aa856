using System.Net.Sockets;
using Pico.Agent.Endpoints;
using Pico.Tests.Fixtures.Agent;
using Pico.Tunnel;
using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.Agent.Endpoints;

/// <summary>The setting <c>until</c>. The clock shows the first midnight of the year 2000.</summary>
public sealed class UntilTests
{
    private readonly TestClock _clock = new();

    [Fact]
    public async Task Endpoint_WhoseTimeComes_IsWithdrawn_AndItsStreamsEndOnBothSides()
    {
        using var service = new TestService();
        await using var agent = await StartAsync($"db/tcp://127.0.0.1:{service.Port}?until=2000-01-01T00:00:01Z", time: _clock);
        await using var stream = await agent.OpenAsync();
        using var socket = await service.Connections.Reader.ReadAsync(Soon);

        _clock.Advance(TimeSpan.FromSeconds(1));

        await agent.Node.Deregistered.Reader.ReadAsync(Soon);
        await Assert.ThrowsAsync<StreamException>(async () => await stream.Input.ReadAsync(Soon));
        await Assert.ThrowsAsync<SocketException>(async () => await socket.ReceiveAsync(new byte[1], Soon));
        Assert.Equal("expired", (await agent.LinesAsync(1))[0]["result"]);
        await Assert.ThrowsAsync<StreamException>(agent.OpenAsync);
    }

    [Fact]
    public void Endpoint_WhoseTimeIsPast_IsNeverOffered()
    {
        using var table = new EndpointTable(_clock);

        table.Update([Spec("old/1?until=2000-01-01T00:00Z"), Spec("new/2")]);

        Assert.Equal(["new"], table.Offered.Keys);
        Assert.Equal("old", table.Expired.Single().Id);
        Assert.Empty(_clock.Timers);
    }

    [Fact]
    public void Endpoint_ThatAFastClockHasClosed_StaysClosed_AndTheWarningAdvisesARestart()
    {
        using var log = new RecordingLogger();
        using var table = new EndpointTable(_clock, log);
        _clock.AdjustTime(_clock.Start.AddYears(1));
        table.Update([Spec("db/1?until=2000-02-01T00:00Z")]);

        _clock.AdjustTime(_clock.Start);
        _clock.Pass(TimeSpan.FromMinutes(5));

        Assert.Empty(table.Offered);
        Assert.Contains("If this machine's clock is wrong, correct it and restart the agent", $"{log}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a/1", "a/1?until=2000-01-01T00:01Z", true)]
    [InlineData("a/1?until=2000-01-01T00:01Z", "a/1?until=2000-01-01T00:02Z", false)]
    [InlineData("a/1?until=2000-01-01T00:01Z", "a/1", false)]
    [InlineData("a/1?until=2000-01-01T00:01Z", "b/1", true)]
    [InlineData("a/1", "b/1", false)]
    [InlineData("a/proxy://?allow=db:1", "a/proxy://?allow=wiki:1+db:1", false)]
    [InlineData("a/proxy://?allow=db:1+wiki:1", "a/proxy://?allow=db:1", true)]
    [InlineData("a/proxy://?allow=db:1", "b/1", true)]
    public void Streams_OfAnEndpointThatChanges_FollowItsLastTimeAndList(string before, string after, bool end)
    {
        using var table = new EndpointTable(_clock) { GracePeriod = TimeSpan.FromHours(1) };
        table.Update([Spec(before)]);
        var ofOpenStreams = table.Endpoints["a"].Lease.Ended;

        table.Update([Spec(after)]);
        _clock.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal(end, ofOpenStreams.IsCancellationRequested);
        Assert.All(table.Endpoints.Values, endpoint => Assert.False(endpoint.Lease.Ended.IsCancellationRequested));
    }

    [Fact]
    public void Endpoint_ThatGetsMoreTimeAfterItsEnd_IsServedAgain()
    {
        using var table = new EndpointTable(_clock);
        table.Update([Spec("a/1?until=2000-01-01T00:00Z")]);

        table.Update([Spec("a/1?until=2999-01-01T00:00Z")]);

        Assert.False(table.Offered["a"].Lease.Ended.IsCancellationRequested);
    }

    [Fact]
    public void Clock_ThatIsSetPastTheTime_IsNoticedWithinASecond()
    {
        using var table = new EndpointTable(_clock);
        table.Update([Spec("a/1?until=2001-01-01T00:00Z")]);

        _clock.AdjustTime(_clock.Start.AddYears(2));
        _clock.Advance(TimeSpan.FromSeconds(1));

        Assert.Empty(table.Offered);
    }
}
