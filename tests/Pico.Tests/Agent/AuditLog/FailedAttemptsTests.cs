using System.Net;
using System.Text.Json;
using Pico.Agent.AuditLog;
using Pico.Tests.Fixtures.Agent;
using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.Agent.AuditLog;

/// <summary>One connection is one line of the connection log, however often the node tries.</summary>
public sealed class FailedAttemptsTests : IAsyncDisposable
{
    private static readonly Outcome Down = new(ConnectionResult.Unreachable, "refused") { MayBeRepeated = true };
    private static readonly Outcome Full = new(ConnectionResult.Overloaded, "full") { MayBeRepeated = true };

    private readonly TempFolder _folder = new();
    private readonly TestClock _clock = new();
    private readonly ConnectionLog _log;

    public FailedAttemptsTests() => _log = new ConnectionLog(_folder.File("log"), _clock, new RecordingLogger());

    [Fact]
    public async Task Callers_ThatTakeTurns_GetOneLineEach_WithTheLastResult()
    {
        for (var i = 0; i < 10; i++)
        {
            Fail("192.0.2.7:1", i < 9 ? Full : Down);
            Fail("192.0.2.7:2", Down);
            _clock.Advance(TimeSpan.FromMilliseconds(500));
        }

        Assert.Equal(["192.0.2.7:1 unreachable 10 4500", "192.0.2.7:2 unreachable 10 4500"], await LinesAsync());
    }

    [Fact]
    public async Task Connection_ThatSucceedsAfterFailures_HasOneLine_FromItsFirstAttempt()
    {
        Fail(Caller, Down);
        _clock.Advance(TimeSpan.FromSeconds(1));
        var entry = Begin(Caller);
        _log.RecordConnected(entry);
        _clock.Advance(TimeSpan.FromSeconds(59));
        _log.End(entry, new Outcome(ConnectionResult.Closed));

        Assert.Equal([$"{Caller} closed 2 60000"], await LinesAsync());
    }

    [Theory]
    [InlineData("")]
    [InlineData("192.0.2.7:0")]
    public async Task Callers_ThatCannotBeToldApart_ShareOnlyEqualFailures(string caller)
    {
        Fail(caller, Down);
        Fail(caller, Down);
        Fail(caller, Full);
        _log.End(Begin(caller), new Outcome(ConnectionResult.Closed));

        Assert.Equal([$"{caller} closed 1 0", $"{caller} unreachable 2 0", $"{caller} overloaded 1 0"], await LinesAsync());
    }

    [Fact]
    public async Task Failures_ThatGoOn_GetALineEachMinute()
    {
        for (var second = 0; second < 100; second++)
        {
            Fail("", Down);
            _clock.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal([" unreachable 61 60000", " unreachable 39 38000"], await LinesAsync());
    }

    [Fact]
    public async Task Flood_OfFailingCallers_IsNotHeld_AndLosesNoLine()
    {
        for (var port = 1; port <= FailedAttempts.MaxHeld + 10; port++)
            Fail($"192.0.2.7:{port}", Down);

        await Eventually.TrueAsync(() => File.ReadAllText(_folder.File("log")).Count('\n') == 10);
        Assert.Equal(FailedAttempts.MaxHeld + 10, (await LinesAsync()).Length);
    }

    public async ValueTask DisposeAsync()
    {
        await _log.DisposeAsync();
        _folder.Dispose();
    }

    private ConnectionEntry Begin(string caller) => _log.Begin(Spec("db/tcp://db.corp:1"), caller.Length > 0 ? IPEndPoint.Parse(caller) : null)!;

    private void Fail(string caller, Outcome outcome) => _log.End(Begin(caller), outcome);

    private async Task<string[]> LinesAsync()
    {
        await _log.FlushAsync(Soon);
        return Array.ConvertAll(await File.ReadAllLinesAsync(_folder.File("log"), Soon), text =>
        {
            var line = JsonElement.Parse(text);
            var attempts = line.TryGetProperty("attempts", out var count) ? count.GetInt32() : 1;
            return $"{line.GetProperty("caller")} {line.GetProperty("result")} {attempts} {line.GetProperty("durationMs")}";
        });
    }
}
