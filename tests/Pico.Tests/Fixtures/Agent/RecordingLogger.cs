using Microsoft.Extensions.Logging;

namespace Pico.Tests.Fixtures.Agent;

/// <summary>Keeps what was logged, and lets tests wait for it.</summary>
internal sealed class RecordingLogger : ILogger, ILoggerFactory, ILoggerProvider
{
    private readonly Lock _lock = new();
    private readonly List<(LogLevel Level, string Message)> _messages = [];
    private readonly Dictionary<int, Dictionary<string, string>> _lastValues = [];
    private TaskCompletionSource _added = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public (LogLevel Level, string Message)[] Messages
    {
        get
        {
            lock (_lock)
                return [.. _messages];
        }
    }

    /// <summary>A value of the last event with that ID, as text.</summary>
    public string LastValue(int eventId, string name)
    {
        lock (_lock)
            return _lastValues[eventId][name];
    }

    public async Task WaitForAsync(string part, TimeSpan patience)
    {
        using var timeout = new CancellationTokenSource(patience, PacedClock.Shared);
        while (true)
        {
            Task added;
            lock (_lock)
            {
                if (_messages.Exists(m => m.Message.Contains(part, StringComparison.Ordinal)))
                    return;
                added = _added.Task;
            }

            await added.WaitAsync(timeout.Token);
        }
    }

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        lock (_lock)
        {
            _messages.Add((logLevel, formatter(state, exception)));
            if (state is IEnumerable<KeyValuePair<string, object?>> values)
                _lastValues[eventId.Id] = values.DistinctBy(value => value.Key).ToDictionary(value => value.Key, value => $"{value.Value}");
            _added.TrySetResult();
            _added = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    /// <summary>All lines above the level Debug, for the message of a failed test.</summary>
    public override string ToString() => string.Join('\n', Messages.Where(line => line.Level > LogLevel.Debug).Select(line => line.Message));

    public bool IsEnabled(LogLevel logLevel) => true;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider)
    {
        // It is the only one.
    }

    public void Dispose()
    {
        // Nothing is held.
    }
}
