using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pico.Model;
using Pico.Server.Limits;

namespace Pico.Server.Auth;

/// <summary>Tells the operator, in the log and in the status, whom the server's safe defaults have refused, and what would admit them. Thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="logger">The log.</param>
internal sealed partial class RecentRefusals(TimeProvider time, ILogger logger)
{
    private readonly ConcurrentDictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    /// <summary>The latest logged refusal for each option, unless it is older than <see cref="TcpWarnings.Memory"/>.</summary>
    public IReadOnlyList<RefusedAccess> All =>
        [.. _entries.Values.Select(static entry => entry.Latest).OfType<RefusedAccess>().Where(each => time.GetUtcNow() - each.At < TcpWarnings.Memory)];

    /// <summary>Records one refusal. Each option has its own throttle, so that a scanner at one port hides no refusal at another.</summary>
    /// <param name="option">The option or header that the refusal is about. It must be a constant, which bounds the memory.</param>
    /// <param name="message">Who was refused, and the remedy, in whole sentences.</param>
    public void Record(string option, string message)
    {
        var entry = _entries.GetOrAdd(option, static _ => new());
        if (!entry.Throttle.TryTake(time))
            return;
        entry.Latest = new(option, message, time.GetUtcNow());
        LogRefused(logger, message);
    }

    [LoggerMessage(2717, LogLevel.Warning, "{Refusal} (Logged at most every 10 s.)")]
    private static partial void LogRefused(ILogger logger, string refusal);

    private sealed class Entry
    {
        public LogThrottle Throttle;
        public volatile RefusedAccess? Latest;
    }
}
