using Microsoft.Extensions.Logging;
using Pico.Configuration.Commands;
using Pico.Configuration.Loading;
using Pico.Core.Files;
using Pico.Core.Tasks;

namespace Pico.AgentCommands.Logs;

/// <summary>The log of an executable: standard error, a line for each message.</summary>
internal static partial class Logging
{
    /// <summary>Starts logging. Logs the non-default options (all options at debug) and any configuration warnings.</summary>
    public static ILoggerFactory Start(LogOptions options, VerbContext context)
    {
        ArgumentNullException.ThrowIfNull(options);
        return Start(options, new LogLevels(options.Level, TimeProvider.System), context);
    }

    /// <summary>The same, with levels that can be changed; they stay the caller's.</summary>
    public static ILoggerFactory Start(LogOptions options, LogLevels levels, VerbContext context)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(context);
        var log = new ConsoleLog(levels, options.Format, StandardStreams.OpenError(), TimeProvider.System) { IsForJournal = Journal.TakesStandardError() };
        TaskLog.Use(log.CreateLogger("Pico.Tasks"));
        var logger = log.CreateLogger("Pico.Configuration");
        log.Companion = new FileWatcher(Timeout.InfiniteTimeSpan, TimeProvider.System, () => ReadingFiles(logger));
        context.OnTerminalClosed(() => TerminalClosed(logger));
        if (options.Format == LogFormat.Json)
            context.Reporter = (message, isFailure) => log.Report(isFailure ? LogLevel.Error : LogLevel.Warning, message, context.Error);
        var everything = options.Level <= LogLevel.Debug;
        var shown = context.Effective.Where(o => everything || !o.IsDefault).ToArray();
        if (shown.Length > 0)
            EffectiveConfiguration(logger, string.Join(", ", shown.AsEnumerable()));
        foreach (var warning in context.Warnings)
            DoubtfulConfiguration(logger, warning);
        return log;
    }

    [LoggerMessage(5001, LogLevel.Information, "Configuration: {Options}")]
    private static partial void EffectiveConfiguration(ILogger logger, string options);

    [LoggerMessage(5003, LogLevel.Information, "SIGHUP: reloading the watched files and reopening log files. Changes to options require a restart.")]
    private static partial void ReadingFiles(ILogger logger);

    [LoggerMessage(5004, LogLevel.Warning,
        "SIGHUP: stopping because the terminal was closed. To keep running without a terminal, redirect standard error to a file.")]
    private static partial void TerminalClosed(ILogger logger);

    [LoggerMessage(5002, LogLevel.Warning, "{Warning}")]
    private static partial void DoubtfulConfiguration(ILogger logger, ConfigurationProblem warning);
}
