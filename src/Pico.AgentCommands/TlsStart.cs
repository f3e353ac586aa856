using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Options.Net;

namespace Pico.AgentCommands;

/// <summary>Shows at the start what the machine's <c>openssl.cnf</c> means for a program that is going to speak TLS.</summary>
public static partial class TlsStart
{
    /// <summary>True if the way to <paramref name="server"/> has TLS, as far as the options tell.</summary>
    public static bool IsNeededFor(Uri server, HttpProxySettings proxy)
    {
        ArgumentNullException.ThrowIfNull(server);
        ArgumentNullException.ThrowIfNull(proxy);
        return server.Scheme is "wss" or "https" || proxy.Url.StartsWith("https:", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Warns of what is passed over. Returns the error with which the program has to end, or null.</summary>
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
