using System.Net;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.AuditLog;
using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.Agent.AuditLog;

/// <summary>The connection log's line with <c>open</c>.</summary>
public sealed class LastingConnectionsTests
{
    [Fact]
    public async Task Connection_ThatLasts_HasOneLineAfterAMinute_AndItsUsualOneWithTheSameTimeAndCaller()
    {
        using var folder = new TempFolder();
        var (clock, file) = (new TestClock(), folder.File("log"));
        await using var log = new ConnectionLog(file, clock, NullLogger.Instance);
        var (brief, lasting) = (Connect(log, port: 1), Connect(log, port: 2));
        var unconnected = log.Begin(Spec("db/tcp://127.0.0.1:1"), new IPEndPoint(IPAddress.Loopback, 3))!;

        clock.Advance(LastingConnections.Age - TimeSpan.FromMilliseconds(1));
        log.End(brief, new(ConnectionResult.Closed));
        clock.Advance(TimeSpan.FromMilliseconds(1));
        clock.Advance(TimeSpan.FromDays(20));
        log.End(lasting, new(ConnectionResult.Closed));
        log.End(unconnected, outcome: null);
        await log.FlushAsync(Soon);

        var lines = (await File.ReadAllLinesAsync(file, Soon)).Select(line => JsonElement.Parse(line)).ToList();
        Assert.Equal(
            ["127.0.0.1:1 closed 59999", "127.0.0.1:2 open 60000", "127.0.0.1:2 closed 1728060000"],
            lines.Select(line => $"{line.GetProperty("caller")} {line.GetProperty("result")} {line.GetProperty("durationMs")}"));
        Assert.Equal(lines[1].GetProperty("time").GetString(), lines[2].GetProperty("time").GetString());
    }

    [Fact]
    public async Task TenThousand_ThatBecomeDueAtOnce_NeverFillTheQueue_AndAllGetTheirLine()
    {
        using var folder = new TempFolder();
        var (clock, file) = (new TestClock(), folder.File("log"));
        await using var log = new ConnectionLog(file, clock, NullLogger.Instance);
        for (var port = 1; port <= 10_000; port++)
            Connect(log, port);

        clock.Advance(LastingConnections.Age);

        Assert.InRange(log.Unwritten, 0, 1);
        log.End(Connect(log, port: 20_000), new(ConnectionResult.Closed));
        Assert.InRange(log.Unwritten, 0, 2);
        await Eventually.TrueAsync(() => File.ReadAllText(file).Count('\n') == 10_001);
        Assert.Equal(10_000, File.ReadLines(file).Where(line => line.Contains("\"result\":\"open\"", StringComparison.Ordinal)).Distinct().Count());
    }

    private static ConnectionEntry Connect(ConnectionLog log, int port)
    {
        var entry = log.Begin(Spec("db/tcp://127.0.0.1:1"), new IPEndPoint(IPAddress.Loopback, port));
        Assert.NotNull(entry);
        log.RecordConnected(entry);
        return entry;
    }
}
