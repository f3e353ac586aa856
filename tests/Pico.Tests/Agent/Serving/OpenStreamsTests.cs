using System.Net.Sockets;
using System.Text;
using Pico.Agent.Endpoints;
using Pico.AgentCommands.Endpoints;
using Pico.Tests.Fixtures.Agent;
using Pico.Tunnel;
using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.Agent.Serving;

/// <summary>What a change of the agent's endpoints does to open streams. The clock shows the first midnight of the year 2000.</summary>
public sealed class OpenStreamsTests
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(30);

    private readonly TestClock _clock = new();

    [Theory]
    [InlineData("a/1", "b/1", "after the grace period")]
    [InlineData("a/1", "a/2", "after the grace period")]
    [InlineData("a/1", "a/proxy://?allow=db:1", "after the grace period")]
    [InlineData("a/1", "a/2?until=2000-01-01T00:00Z", "at once")]
    [InlineData("a/proxy://?allow=db:1", "b/1", "at once")]
    [InlineData("a/proxy://?allow=db:1", "a/1", "at once")]
    [InlineData("a/proxy://?allow=127.0.0.1:1", "a/proxy://?allow=0.0.0.0/0:1", "at once")]
    [InlineData("a/1", "a/1?access=nobody", "at once")]
    [InlineData("a/1", "a/2?access=nobody", "at once")]
    [InlineData("a/1?access=nobody", "a/1", "never")]
    [InlineData("a/1", "a/1", "never")]
    [InlineData("a/1", "a/http://LOCALHOST:1?health=tcp&access=token", "never")]
    [InlineData("a/proxy://?allow=10.2.0.0/24:443+db.corp:1", "a/proxy://?allow=10.2.0.0/16:400-500+*.corp:1", "never")]
    public void Lease_OfAnEndpointThatChanges_EndsWhenItsPermissionDoes(string before, string after, string expected)
    {
        using var table = new EndpointTable(_clock) { GracePeriod = Grace };
        table.Update([Spec(before)]);
        var ended = table.Endpoints["a"].Lease.Ended;

        table.Update([Spec(after)]);
        var atOnce = ended.IsCancellationRequested;
        _clock.Advance(Grace - TimeSpan.FromSeconds(1));
        table.Update([Spec(after)]); // which must not begin the grace period anew
        Assert.Equal(atOnce, ended.IsCancellationRequested);
        _clock.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(expected, atOnce ? "at once" : ended.IsCancellationRequested ? "after the grace period" : "never");
        Assert.Empty(_clock.Timers);
    }

    [Fact]
    public void Lease_InASidecar_OutlastsTheRuleOfAnInvalidPicoEndpoint()
    {
        using var table = new EndpointTable(_clock) { IsSidecar = true };
        table.Update([Spec("a/1")]);
        var ended = table.Endpoints["a"].Lease.Ended;

        table.Update([Spec("a/1?access=nobody")]);

        Assert.False(ended.IsCancellationRequested);
    }

    [Fact]
    public void Endpoint_ThatReturnsWithinTheGracePeriod_KeepsItsStreams_AndTheAgentRests()
    {
        using var table = new EndpointTable(_clock) { GracePeriod = Grace };
        table.Update([Spec("a/1")]);
        var ended = table.Endpoints["a"].Lease.Ended;

        table.Update([]);
        _clock.Advance(Grace / 2);
        table.Update([Spec("a/1")]);
        Assert.Empty(_clock.Timers);
        _clock.Advance(Grace);

        Assert.False(ended.IsCancellationRequested);
        Assert.Equal(ended, table.Endpoints["a"].Lease.Ended);
    }

    [Fact]
    public void Time_ThatIsFarAway_WakesNobodyWhoFollowsTheTable()
    {
        using var table = new EndpointTable(_clock);
        table.Update([Spec("a/1?until=2999-01-01T00:00Z")]);
        var changed = table.Changed;

        _clock.Advance(TimeSpan.FromMinutes(5));

        Assert.False(changed.IsCompleted);
    }

    [Fact]
    public async Task Endpoint_ThatLeavesTheFile_HasItsStreamsResetOnBothSides_AndRecorded()
    {
        using var service = new TestService();
        using var folder = new TempFolder();
        await using var agent = await StartWithFileAsync(folder, $"db/tcp://127.0.0.1:{service.Port}");
        await using var stream = await agent.OpenAsync();
        using var socket = await service.Connections.Reader.ReadAsync(Soon);

        folder.Write("endpoints.yaml", "endpoints: []");

        await Assert.ThrowsAsync<StreamException>(async () => await stream.Input.ReadAsync(Soon));
        await Assert.ThrowsAsync<SocketException>(async () => await socket.ReceiveAsync(new byte[1], Soon));
        Assert.Equal("expired", (await agent.LinesAsync(1))[0]["result"]);
    }

    [Fact]
    public async Task List_ThatGetsShorter_EndsOnlyTheStreamsToWhatItHasLost()
    {
        using var first = new TestService { Serve = TestService.EchoAsync };
        using var second = new TestService { Serve = TestService.EchoAsync };
        using var folder = new TempFolder();
        await using var agent = await StartWithFileAsync(folder, $"net/proxy://?allow=127.0.0.1:{first.Port}+127.0.0.1:{second.Port}");
        await using var lost = await ConnectAsync(agent, first.Port);
        await using var kept = await ConnectAsync(agent, second.Port);

        folder.Write("endpoints.yaml", $"endpoints: ['net/proxy://?allow=127.0.0.1:{second.Port}']");

        await Assert.ThrowsAsync<StreamException>(async () => await lost.Input.ReadAsync(Soon));
        Assert.Equal($"127.0.0.1:{first.Port}", (await agent.LinesAsync(1))[0]["destination"]);
        await kept.WriteAsync("still"u8.ToArray(), Soon);
        await kept.AsStream().ReadExactlyAsync(new byte[5], Soon);
        folder.Write("endpoints.yaml", "endpoints: ['net/proxy://?allow=db.corp:1']");
        await Assert.ThrowsAsync<StreamException>(async () => await kept.Input.ReadAsync(Soon));
    }

    [Fact]
    public async Task Halt_EndsOpenConnections_AndGivesThemTheirLines()
    {
        using var service = new TestService();
        await using var agent = await StartAsync($"db/tcp://127.0.0.1:{service.Port}");
        await using var stream = await agent.OpenAsync();
        using var socket = await service.Connections.Reader.ReadAsync(Soon);

        await agent.Agent.HaltAsync(Soon);

        Assert.Contains("the agent has stopped", await File.ReadAllTextAsync(agent.Folder.File("connections.log"), Soon), StringComparison.Ordinal);
        await Assert.ThrowsAsync<SocketException>(async () => await socket.ReceiveAsync(new byte[1], Soon));
    }

    private static Task<LoggedAgent> StartWithFileAsync(TempFolder folder, string endpoint) => StartAsync(endpoint, options =>
    {
        var path = folder.Write("endpoints.yaml", $"endpoints: ['{endpoint}']");
        (options.Endpoints, options.Source) = ([], EndpointsFile.Open(path, "", [], PacedClock.Shared, new RecordingLogger()));
    });

    private static async Task<TunnelStream> ConnectAsync(LoggedAgent agent, int port)
    {
        var stream = await agent.OpenAsync();
        await stream.WriteAsync(Encoding.ASCII.GetBytes($"CONNECT 127.0.0.1:{port} HTTP/1.1\r\n\r\n"), Soon);
        await stream.AsStream().ReadExactlyAsync(new byte["HTTP/1.1 200 Connection established\r\n\r\n".Length], Soon);
        return stream;
    }
}
