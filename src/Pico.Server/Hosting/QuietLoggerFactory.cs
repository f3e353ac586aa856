using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Cluster.Links;
using Pico.Server.Limits;
using Pico.Server.Proxy.Http1;
using Pico.Server.Tcp.Forward;

namespace Pico.Server.Hosting;

/// <summary>
/// The caller's logger factory, with two rules. The framework logs only warnings and errors, since this project's logs say what happens.
/// A warning or an error that each client could cause anew is logged once in <see cref="LogThrottle.Interval"/>.
/// The caller keeps the factory; nothing here disposes of it.
/// </summary>
internal sealed class QuietLoggerFactory(ILoggerFactory inner, TimeProvider time) : ILoggerFactory
{
    private static readonly Type[] ServeClients = [typeof(Http1Path), typeof(ForwardAcceptor), typeof(ForwardTunnelHandler), typeof(LinkHandler)];

    private readonly ConcurrentDictionary<(string Category, int Event), StrongBox<LogThrottle>> _throttles = new();

    /// <inheritdoc/>
    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName)
    {
        // These repeat, with a stack trace, what ServerStartException and GeneralPath say.
        if (categoryName == "Microsoft.Extensions.Hosting.Internal.Host" || categoryName.StartsWith("Yarp.", StringComparison.Ordinal))
            return NullLogger.Instance;
        // While this logger is enabled for any level, each request gets an Activity with tags, and a logging scope.
        if (categoryName == "Microsoft.AspNetCore.Hosting.Diagnostics")
            return NullLogger.Instance;
        var logger = inner.CreateLogger(categoryName);
        if (categoryName.StartsWith("Microsoft.", StringComparison.Ordinal))
            return new QuietLogger(logger, LogLevel.Warning, id => IsDue(categoryName, id));
        var servesClients = Array.Exists(ServeClients, type => type.FullName == categoryName);
        return servesClients ? new QuietLogger(logger, LogLevel.Trace, id => IsDue(categoryName, id)) : logger;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    // Kestrel takes the HPACK index 0 for a fault of its own. It is the client's, and Http2FaultLog names that client.
    private static bool IsMalformedHead(Exception? exception) =>
        exception is IndexOutOfRangeException { StackTrace: { } trace } && trace.Contains("HPackDecoder", StringComparison.Ordinal);

    private bool IsDue(string category, EventId id) => _throttles.GetOrAdd((category, id.Id), static _ => new()).Value.TryTake(time);

    private sealed class QuietLogger(ILogger inner, LogLevel least, Func<EventId, bool> isDue) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logLevel >= least && inner.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (logLevel >= least && !IsMalformedHead(exception) && (logLevel < LogLevel.Warning || isDue(eventId)))
                inner.Log(logLevel, eventId, state, exception, formatter);
        }
    }
}
