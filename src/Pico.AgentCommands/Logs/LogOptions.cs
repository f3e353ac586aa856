using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.AgentCommands.Logs;

/// <summary>How a log line looks.</summary>
internal enum LogFormat
{
    /// <summary>A line for people.</summary>
    Text,

    /// <summary>A JSON object on a line, for log collectors.</summary>
    Json,
}

/// <summary>What is logged, and how. Logs go to standard error.</summary>
internal sealed class LogOptions
{
    /// <summary>The options that every long-running verb has.</summary>
    public static OptionSet<LogOptions> Definitions { get; } = new OptionSet<LogOptions>()
        .Add(
            "log.level",
            OptionTypes.Choice<LogLevel>(
                ("trace", LogLevel.Trace), ("debug", LogLevel.Debug), ("info", LogLevel.Information), ("warn", LogLevel.Warning),
                ("error", LogLevel.Error), ("none", LogLevel.None)),
            o => o.Level, (o, v) => o.Level = v, "Minimum log level. Client errors are logged at debug level.",
            effect: ChangeRule.By<LogLevel>("a lower level logs more", (before, after) => after < before ? Effect.Changes : Effect.Widens))
        .Add(
            "log.format", OptionTypes.Choice<LogFormat>(("text", LogFormat.Text), ("json", LogFormat.Json)),
            o => o.Format, (o, v) => o.Format = v, "Log format.", effect: ChangeRule.Widens) // what reads the log may miss the lines of another format
        .OfLog();

    /// <summary>The least severe messages that are logged. Default: information.</summary>
    public LogLevel Level { get; set; } = LogLevel.Information;

    /// <summary>How a log line looks. Default: text.</summary>
    public LogFormat Format { get; set; }
}
