using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Pico.IntegrationTests.Failures;

/// <summary>The log of one agent. It keeps only the delays that the agent chooses before it connects again.</summary>
internal sealed class ReconnectLog : ILoggerFactory, ILogger
{
    private const int NoTunnel = 3311;
    private const int StillNoTunnel = 3312;
    private const int Replacing = 3316;

    /// <summary>The delays in seconds, oldest first.</summary>
    public ConcurrentQueue<double> Delays { get; } = [];

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (eventId.Id is NoTunnel or StillNoTunnel or Replacing && state is IEnumerable<KeyValuePair<string, object?>> values)
            Delays.Enqueue((double)values.First(value => value.Key == "Seconds").Value!);
    }

    public bool IsEnabled(LogLevel logLevel) => true;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose() => Delays.Clear();
}
