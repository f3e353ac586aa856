using System.Buffers;
using System.Collections.Concurrent;
using System.Text;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;

namespace Pico.AgentCommands.Logs;

/// <summary>
/// Writes log lines in the background, so that a slow reader blocks no caller. Queues at most <see cref="Capacity"/> lines, drops the rest and
/// reports their number later. Logging never throws.
/// Replaces Microsoft.Extensions.Logging.Console, whose dependencies cost an agent 5 MB of memory.
/// </summary>
internal sealed class ConsoleLog : ILoggerFactory
{
    private const int Capacity = 1024;
    private const string OwnCategory = "Pico";
    private const int DroppedEventId = 5005;
    private const int CommandEventId = 5006;

    // What a stopping process waits for a reader that doesn't read.
    private static readonly TimeSpan FlushDeadline = TimeSpan.FromSeconds(2);

    private readonly LogLevels _levels;
    private readonly ConcurrentDictionary<string, CategoryLogger> _loggers = new(StringComparer.Ordinal);
    private readonly LogFormat _format;
    private readonly TimeProvider _time;
    private readonly Stream _output;
    private readonly Task _writing;
    private readonly Channel<byte[]> _lines = Channel.CreateBounded<byte[]>(new BoundedChannelOptions(Capacity) { SingleReader = true });
    private long _dropped;
    private volatile bool _isClosed;

    public ConsoleLog(LogLevels levels, LogFormat format, Stream output, TimeProvider time)
    {
        _levels = levels;
        levels.Changed += OnLevelsChanged;
        _format = format;
        _output = output;
        _time = time;
        _writing = WriteAllAsync();
    }

    /// <summary>True if each line begins with its level for the journal.</summary>
    public bool IsForJournal { get; init; }

    /// <summary>Something that writes to this log and is disposed with it.</summary>
    public IDisposable? Companion { get; set; }

    public ILogger CreateLogger(string categoryName) => _loggers.GetOrAdd(categoryName, static (category, log) => new CategoryLogger(log, category), this);

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException("The log supports only one output.");

    /// <summary>Logs a command's own warning or failure, at any log level. Writes it to <paramref name="fallback"/> if the log is full or closed.</summary>
    public void Report(LogLevel level, string message, TextWriter fallback)
    {
        var line = Format(new(_time.GetUtcNow(), level, OwnCategory, CommandEventId, message, Exception: null, Fields: null));
        if (!_lines.Writer.TryWrite(line))
            fallback.Write(Encoding.UTF8.GetString(line));
    }

    public void Dispose()
    {
        Companion?.Dispose();
        _levels.Changed -= OnLevelsChanged;
        _isClosed = true;
        _lines.Writer.TryComplete();
        _writing.Wait(FlushDeadline);
        _output.Dispose();
    }

    private void OnLevelsChanged()
    {
        foreach (var (_, logger) in _loggers)
            logger.LearnLevel();
    }

    private void Write(in LogEvent message)
    {
        // A background task can outlive the log. Its message says nothing about the output's speed.
        if (!_lines.Writer.TryWrite(Format(message)) && !_isClosed)
            Interlocked.Increment(ref _dropped);
    }

    private byte[] Format(in LogEvent message)
    {
        var line = new ArrayBufferWriter<byte>(256);
        if (IsForJournal)
            line.Write(Journal.PrefixOf(message.Level));
        if (_format == LogFormat.Json)
            LogLine.WriteJson(line, message);
        else
            LogLine.WriteText(line, message);
        return line.WrittenSpan.ToArray();
    }

    private byte[] FormatDropped(long count)
    {
        var text = $"{count} messages were not logged: the output is too slow.";
        return Format(new(_time.GetUtcNow(), LogLevel.Warning, OwnCategory, DroppedEventId, text, Exception: null, [new("Count", count)]));
    }

    private async Task WriteAllAsync()
    {
        await foreach (var line in _lines.Reader.ReadAllAsync())
        {
            try
            {
                await _output.WriteAsync(line);
                if (_dropped > 0)
                    await _output.WriteAsync(FormatDropped(Interlocked.Exchange(ref _dropped, 0)));
            }
            catch (Exception)
            {
                // The output is closed or memory is short, so the failure cannot be reported.
            }
        }
    }

    private sealed class CategoryLogger : ILogger
    {
        private readonly ConsoleLog _log;
        private readonly string _category;
        private volatile LogLevel _level;

        public CategoryLogger(ConsoleLog log, string category)
        {
            (_log, _category) = (log, category);
            LearnLevel();
        }

        public void LearnLevel() => _level = _log._levels.Of(_category);

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= _level && logLevel != LogLevel.None;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel))
                return;
            try
            {
                var fields = state as IReadOnlyList<KeyValuePair<string, object?>>;
                _log.Write(new(_log._time.GetUtcNow(), logLevel, _category, eventId.Id, formatter(state, exception), exception, fields));
            }
            catch (Exception)
            {
                // The caller may be about to free memory, or to end a wait.
                Interlocked.Increment(ref _log._dropped);
            }
        }
    }
}
