using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Pico.AgentCommands.Logs;

namespace Pico.Tests.AgentCommands.Logs;

public sealed partial class ConsoleLogTests
{
    private static readonly TestClock Time = new(new DateTimeOffset(2026, 1, 2, 3, 4, 5, 6, TimeSpan.Zero));

    [Fact]
    public async Task Text_OfAMessageWithLineBreaks_StaysOneLine()
    {
        var text = await WriteAsync(LogFormat.Text, logger => Met(logger, "a\r\nforged info line", 7));

        Assert.Equal("2026-01-02T03:04:05.006Z warn  Pico.Room: Met a | forged info line 7 times\n", text);
    }

    [Fact]
    public async Task Text_OfAMessageWithControlCharacters_MovesNoCursor()
    {
        var text = await WriteAsync(LogFormat.Text, logger => Met(logger, "a\u001b[2J\u009b1A\0", 7));

        Assert.Equal("2026-01-02T03:04:05.006Z warn  Pico.Room: Met a?[2J?1A? 7 times\n", text);
    }

    [Fact]
    public async Task Json_OfAMessage_HasItsFieldsByName()
    {
        var text = await WriteAsync(LogFormat.Json, logger => Met(logger, "\"a\"\n", 7));

        using var json = JsonDocument.Parse(text);
        var line = json.RootElement;
        Assert.Equal(text.Length - 1, text.IndexOf('\n', StringComparison.Ordinal));
        Assert.Equal(("warn", "Pico.Room", 42), (line.GetProperty("level").GetString(), line.GetProperty("category").GetString(), line.GetProperty("event").GetInt32()));
        Assert.Equal(("\"a\"\n", 7), (line.GetProperty("fields").GetProperty("Who").GetString(), line.GetProperty("fields").GetProperty("Times").GetInt32()));
    }

    [Theory]
    [InlineData("the pod's agent", "Met the pod's agent")]
    [InlineData("a\u202eb", @"Met a\u202Eb")]
    public async Task Json_OfAMessage_IsReadable_ButEscapesWhatATerminalObeys(string who, string expected) =>
        Assert.Contains(expected, await WriteAsync(LogFormat.Json, logger => Met(logger, who, 7)), StringComparison.Ordinal);

    [Fact]
    public async Task Message_ThatCannotBeFormatted_ThrowsNothing_AndIsCounted()
    {
        var text = await WriteAsync(
            LogFormat.Text,
            logger =>
            {
                logger.Log(LogLevel.Error, default, 0, null, static (_, _) => throw new InsufficientMemoryException());
                Met(logger, "a", 7);
            },
            lines: 2);

        Assert.Contains("1 messages were not logged", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Message_BelowTheLevel_IsNotWritten() => Assert.Equal("", await WriteAsync(LogFormat.Text, logger => Whispered(logger), lines: 0));

    [Fact]
    public async Task Log_WhoseReaderIsSlow_HoldsUpNobodyAndTellsWhatItDropped()
    {
        var output = new StalledStream();
        using (var log = new ConsoleLog(new LogLevels(LogLevel.Information, Time), LogFormat.Text, output, Time))
        {
            var logger = log.CreateLogger("Pico.Room");
            for (var i = 0; i < 5000; i++)
                Met(logger, "a", i);
            output.Release();
            await WhenWrittenAsync(output, 1025); // the queue, and what was dropped
        }

        var lines = Encoding.UTF8.GetString(output.ToArray()).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var told = Assert.Single(lines, l => l.EndsWith("messages were not logged: the output is too slow.", StringComparison.Ordinal));
        Assert.Equal(5000, lines.Length - 1 + int.Parse(told.Split("warn  Pico: ")[1].Split(' ')[0]));
        await output.DisposeAsync();
    }

    [Fact]
    public async Task Json_WhoseReaderIsSlow_ReportsTheDroppedLinesAsJson()
    {
        await using var output = new StalledStream();
        using var log = new ConsoleLog(new LogLevels(LogLevel.Information, Time), LogFormat.Json, output, Time);
        for (var i = 0; i < 5000; i++)
            Met(log.CreateLogger("Pico.Room"), "a", i);

        output.Release();

        await WhenWrittenAsync(output, 2);
        using var notice = JsonDocument.Parse(Encoding.UTF8.GetString(output.ToArray()).Split('\n')[1]);
        Assert.InRange(notice.RootElement.GetProperty("fields").GetProperty("Count").GetInt32(), 5000 - 1025, 5000 - 1024);
    }

    [Fact]
    public async Task Message_WhileTheLogIsClosing_IsNotBlamedOnTheOutput()
    {
        await using var output = new StalledStream();
        var log = new ConsoleLog(new LogLevels(LogLevel.Information, Time), LogFormat.Text, output, Time);
        var logger = log.CreateLogger("Pico.Room");
        Met(logger, "a", 1);
        Met(logger, "a", 2);
        log.Dispose();

        Met(logger, "late", 3);
        output.Release();

        await WhenWrittenAsync(output, 2);
        Assert.EndsWith("Met a 2 times", Encoding.UTF8.GetString(output.ToArray()).Split('\n')[1], StringComparison.Ordinal);
    }

    [Fact]
    public void Failure_AfterTheLogHasClosed_IsStillWrittenAsJson()
    {
        using var error = new StringWriter();
        var log = new ConsoleLog(new LogLevels(LogLevel.None, Time), LogFormat.Json, Stream.Null, Time);
        log.Dispose();

        log.Report(LogLevel.Error, "two\nlines", error);

        using var line = JsonDocument.Parse(error.ToString());
        Assert.Equal("two\nlines", line.RootElement.GetProperty("message").GetString());
    }

    [Fact]
    public async Task Level_ChangedForAWhile_HoldsForItsCategoriesUntilThen()
    {
        var time = new TestClock();
        using var output = new MemoryStream();
        var levels = new LogLevels(LogLevel.Information, time);
        using (var log = new ConsoleLog(levels, LogFormat.Text, output, time))
        {
            var (room, other, door) = (log.CreateLogger("Pico.Room"), log.CreateLogger("Pico.Roomy"), log.CreateLogger("Pico.Room.Door"));
            levels.Set("pico.room", LogLevel.Debug, TimeSpan.FromMinutes(10));
            levels.Set("Pico.Room.Door", LogLevel.Error, null);
            Assert.Equal((true, false, false), (room.IsEnabled(LogLevel.Debug), other.IsEnabled(LogLevel.Debug), door.IsEnabled(LogLevel.Warning)));
            Assert.Equal(["", "Pico.Room.Door", "pico.room"], levels.Rules.Select(r => r.Category));
            Whispered(room);
            await WhenWrittenAsync(output, 1);

            time.Advance(TimeSpan.FromMinutes(10));
            Assert.Equal((false, true), (room.IsEnabled(LogLevel.Debug), room.IsEnabled(LogLevel.Information)));
            levels.Reset("Pico.Room.Door");
            Assert.True(door.IsEnabled(LogLevel.Information));
            levels.Set("", LogLevel.None, null);
            Assert.All([room, other, door], logger => Assert.False(logger.IsEnabled(LogLevel.Critical)));
        }

        Assert.Contains("debug Pico.Room: Whispered", Encoding.UTF8.GetString(output.ToArray()), StringComparison.Ordinal);
    }

    private static async Task<string> WriteAsync(LogFormat format, Action<ILogger> write, int lines = 1)
    {
        using var output = new MemoryStream();
        using (var log = new ConsoleLog(new LogLevels(LogLevel.Information, Time), format, output, Time))
        {
            write(log.CreateLogger("Pico.Room"));
            await WhenWrittenAsync(output, lines);
        }

        return Encoding.UTF8.GetString(output.ToArray());
    }

    /// <summary>A log that is disposed of waits only two real seconds for the thread that writes.</summary>
    private static Task WhenWrittenAsync(MemoryStream output, int lines) => Eventually.TrueAsync(() => output.ToArray().Count(b => b == '\n') >= lines);

    [LoggerMessage(42, LogLevel.Warning, "Met {Who} {Times} times")]
    private static partial void Met(ILogger logger, string who, int times);

    [LoggerMessage(43, LogLevel.Debug, "Whispered")]
    private static partial void Whispered(ILogger logger);

    /// <summary>Takes nothing until it is released.</summary>
    private sealed class StalledStream : MemoryStream
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Release() => _released.SetResult();

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await _released.Task;
            Write(buffer.Span);
        }

        // It stays writable, as standard error does.
        protected override void Dispose(bool disposing) => base.Dispose(disposing: false);
    }
}
