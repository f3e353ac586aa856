using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Core.Net;

namespace Pico.AgentCommands;

/// <summary>Reports problems with the machine's <c>openssl.cnf</c> at the start of a program that will use TLS.</summary>
internal static partial class TlsStart
{
    /// <summary>True if the options show that <paramref name="server"/> or the HTTP proxy uses TLS.</summary>
    public static bool IsNeededFor(Uri server, HttpProxySettings proxy)
    {
        ArgumentNullException.ThrowIfNull(server);
        ArgumentNullException.ThrowIfNull(proxy);
        return server.Scheme is "wss" or "https" || proxy.Url.StartsWith("https:", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Logs a warning about ignored parts of <c>openssl.cnf</c>. Returns a fatal error's message, or null.</summary>
    public static string? FindError(ILoggerFactory loggers)
    {
        ArgumentNullException.ThrowIfNull(loggers);
        if (OpenSslConfiguration.OfProcess is { Warning: { } warning })
            LogPassedOver(loggers.CreateLogger("Pico.Configuration"), warning);
        return OpenSslConfiguration.OfProcess?.Error;
    }

    [LoggerMessage(5010, LogLevel.Warning, "{Warning}. Correct that file.")]
    private static partial void LogPassedOver(ILogger logger, string warning);
}
