using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Pico.Core.Tasks;

/// <summary>The process's log of failed background tasks. Reporting never throws, because the steps after it free memory and end waits.</summary>
public static partial class TaskLog
{
    private static ILogger? _logger;

    private static ILogger Logger => _logger ?? NullLogger.Instance;

    /// <summary>Says where failures are logged. A process has one such log, so the first call counts.</summary>
    public static void Use(ILogger logger) => Interlocked.CompareExchange(ref _logger, logger, null);

    /// <param name="job">What the task did.</param>
    /// <param name="failure">Its exception, or the faulted task, whose exception takes memory to read.</param>
    /// <param name="restartsAfter">The pause of a loop that starts again.</param>
    internal static void Report(string job, object failure, TimeSpan? restartsAfter = null)
    {
        try
        {
            var exception = failure as Exception ?? ((Task)failure).Exception!.GetBaseException();
            if (restartsAfter is { } pause)
                LogRestarts(Logger, exception, job, pause.TotalSeconds);
            else
                LogFailed(Logger, exception, job);
        }
        catch (Exception)
        {
            // There is no other place to say it.
        }
    }

    [LoggerMessage(1010, LogLevel.Error, "Internal error while {Job}. What depended on it is closed. Report this error.")]
    private static partial void LogFailed(ILogger logger, Exception exception, string job);

    [LoggerMessage(1011, LogLevel.Error, "Internal error while {Job}. Starting again in {Seconds:0.#} s. Report this error.")]
    private static partial void LogRestarts(ILogger logger, Exception exception, string job, double seconds);
}
