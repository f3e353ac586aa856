using Microsoft.Extensions.Logging;

namespace Pico.AspNetCore;

/// <summary>
/// All log events of this assembly. They share one class because the generator emits classes in random order, which would make builds irreproducible.
/// </summary>
internal static partial class Log
{
    /// <summary>The category of these events. The tunnels log as <c>Pico.Agent</c>.</summary>
    public const string Category = "Pico.AspNetCore";

    [LoggerMessage(4001, LogLevel.Error, "The tunnels for {Endpoints} closed after an internal error")]
    public static partial void AgentFailed(ILogger logger, Exception exception, string endpoints);

    [LoggerMessage(4002, LogLevel.Information, "The token provider returned a new token; replacing the tunnels that cannot switch to it")]
    public static partial void TokenReplaced(ILogger logger);

    [LoggerMessage(4003, LogLevel.Error, "Cannot get a new token; keeping the previous one: {Reason}")]
    public static partial void TokenNotRenewed(ILogger logger, string reason);

    [LoggerMessage(4004, LogLevel.Information, "The application is running on a test server, so no tunnel is opened")]
    public static partial void RunsOnTestServer(ILogger logger);

    [LoggerMessage(4007, LogLevel.Warning, "Check Pico's configuration: {Reason}")]
    public static partial void IgnoredOption(ILogger logger, string reason);
}
