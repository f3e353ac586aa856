using System.Globalization;
using System.Text.Json;
using Pico.Agent;
using Pico.Agent.AuditLog;
using Pico.Tests.Fixtures.Agent;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.Agent.AuditLog;

public sealed class ConnectionLogTests
{
    [Fact]
    public async Task Connection_ThatEndsInOrder_HasOneLineWithAllFields()
    {
        var clock = new TestClock(DateTimeOffset.Parse("2027-01-31T17:00:00.250Z", CultureInfo.InvariantCulture));
        using var service = new TestService();
        await using var agent = await StartAsync($"db/tcp://localhost:{service.Port}", time: clock);

        var exchange = agent.ExchangeAsync("query"u8.ToArray());
        using var socket = await service.Connections.Reader.ReadAsync(Soon);
        Assert.Equal(5, await socket.ReceiveAsync(new byte[9], Soon));
        clock.Advance(TimeSpan.FromMilliseconds(120));
        await socket.SendAsync("ok"u8.ToArray(), Soon);
        socket.Shutdown(System.Net.Sockets.SocketShutdown.Send);
        await exchange;

        await agent.LinesAsync(1);
        Assert.Equal(
            $$"""{"time":"2027-01-31T17:00:00.250Z","endpoint":"db","destination":"localhost:{{service.Port}}","address":"127.0.0.1:{{service.Port}}","""
            + $"\"caller\":\"{Caller}\","
            + "\"bytesToService\":5,\"bytesFromService\":2,\"durationMs\":120,\"result\":\"closed\"}\n",
            await File.ReadAllTextAsync(agent.Folder.File("connections.log")));
    }

    [Fact]
    public async Task Connection_ThatTheCallerBreaksOrTheStopCuts_IsRecordedAsReset()
    {
        using var service = new TestService();
        await using var agent = await StartAsync($"db/tcp://127.0.0.1:{service.Port}");
        (await agent.OpenAsync()).Abort(StreamError.Cancelled);
        await agent.LinesAsync(1);
        await using var open = await agent.OpenAsync();

        await agent.StopAsync();

        Assert.All(await agent.LinesAsync(2), line => Assert.Equal("reset", line["result"]));
    }

    [Fact]
    public async Task Service_ThatIsDown_IsRecordedOnceWithTheReason_HoweverOftenTheNodeTries()
    {
        var clock = new TestClock();
        await using var agent = await StartAsync("db/tcp://127.0.0.1:1", time: clock);

        for (var i = 1; i <= 3; i++)
        {
            // The refusal comes before the attempt is recorded. Until then, the timer is that of the last attempt.
            var recorded = clock.WhenNextTimerAsync(new(typeof(ConnectionLog), "QueueDue"));
            await Assert.ThrowsAsync<StreamException>(agent.OpenAsync);
            Assert.Equal(FailedAttempts.Pause, await recorded);
            clock.Advance(i < 3 ? TimeSpan.FromMilliseconds(100) : FailedAttempts.Pause);
        }

        var line = (await agent.LinesAsync(1))[0];
        Assert.Equal(("unreachable", "127.0.0.1:1: Connection refused", "3"), (line["result"], line["reason"], line["attempts"]));
    }

    [Fact]
    public void Output_ThatCannotBeOpened_KeepsTheAgentFromStarting()
    {
        using var folder = new TempFolder();
        var options = new AgentOptions { ConnectionLog = folder.File("missing/connections.log") };

        var refusal = Assert.Throws<AgentConfigurationException>(() => new RunningAgent(options));

        Assert.Contains("missing/connections.log cannot be written", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Output_ThatFailsForAWhile_StopsNewConnections_AndLosesNoLine()
    {
        using var folder = new TempFolder();
        var (clock, logger, spec) = (new TestClock(), new RecordingLogger(), Spec("db/tcp://db.corp:1"));
        var logs = Directory.CreateDirectory(folder.File("logs"));
        await using var log = new ConnectionLog(folder.File("logs/connections.log"), clock, logger);
        logs.Delete(recursive: true);

        log.End(log.Begin(spec, null)!, new Outcome(ConnectionResult.Closed, "0"));
        await logger.WaitForAsync("cannot be written", TimeSpan.FromSeconds(60));
        var count = 1;
        for (; log.Begin(spec, null) is { } entry; count++)
            log.End(entry, new Outcome(ConnectionResult.Closed, $"{count}"));
        logs.Create();
        await clock.ElapseAsync(new(typeof(ConnectionLog), "WriteAllAsync"));

        Assert.Equal(ConnectionLog.MaxWaiting + 1, count);
        var path = folder.File("logs/connections.log");
        await Eventually.TrueAsync(() => File.Exists(path) && File.ReadAllText(path).Count('\n') == count);
        var reasons = File.ReadLines(path).Select(line => JsonElement.Parse(line).GetProperty("reason").GetString());
        Assert.Equal(Enumerable.Range(0, count).Select(n => $"{n}"), reasons);
        Assert.NotNull(log.Begin(spec, null));
    }
}
