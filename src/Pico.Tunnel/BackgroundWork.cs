using Microsoft.Extensions.Logging;

namespace Pico.Tunnel;

/// <summary>Logs the exception of a task that is never awaited, or only at exit. It would otherwise be lost.</summary>
public static partial class BackgroundWork
{
    /// <summary>Completes with <paramref name="work"/>, and logs its exception at once. Never throws. A cancellation is no fault.</summary>
    /// <param name="work">The task.</param>
    /// <param name="logger">The log.</param>
    /// <param name="job">What it does, such as <c>accepting other nodes</c>.</param>
    public static async Task LogFaultAsync(this Task work, ILogger logger, string job)
    {
        ArgumentNullException.ThrowIfNull(work);
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            if (work.Exception is { } fault)
                LogStopped(logger, fault.GetBaseException(), job);
        }
        catch (OutOfMemoryException)
        {
            // The caller's next steps may free memory.
        }
    }

    [LoggerMessage(1010, LogLevel.Error, "Internal error while {Job}; this background task has stopped. Restart the process, and report the error.")]
    private static partial void LogStopped(ILogger logger, Exception exception, string job);
}
