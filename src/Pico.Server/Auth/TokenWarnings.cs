using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Server.Limits;

namespace Pico.Server.Auth;

/// <summary>
/// Logs the <see cref="VerifiedToken.Warnings"/> of one port's tokens. Each text is throttled separately.
/// A token is verified only once, so with a shared throttle an application that issues many tokens would hide another's mistake. Thread-safe.
/// </summary>
/// <param name="prefix">The options' prefix, such as <c>proxy.auth</c>.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">The log.</param>
internal sealed partial class TokenWarnings(string prefix, TimeProvider time, ILogger logger)
{
    /// <summary>The most lines in one <see cref="LogThrottle.Interval"/>.</summary>
    public const int MaxLines = 8;

    private readonly HashSet<string> _logged = []; // under its own lock
    private LogThrottle _throttle;

    /// <summary>Logs any warnings of the newly verified <paramref name="token"/>.</summary>
    public void Report(VerifiedToken token)
    {
        if (token.Warnings.Count == 0)
            return;
        var text = string.Join("; ", token.Warnings);
        lock (_logged)
        {
            if (_throttle.TryTake(time))
                _logged.Clear();
            if (_logged.Count >= MaxLines || !_logged.Add(text))
                return;
        }

        LogClaims(logger, prefix, token.Fingerprint, PrintableText.Of(token.Subject), text);
    }

    [LoggerMessage(2710, LogLevel.Warning, "{Port}: the token {Fingerprint} (subject '{Subject}') has claims that need to be corrected: {Warnings}")]
    private static partial void LogClaims(ILogger logger, string port, string fingerprint, string subject, string warnings);
}
