using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Core;
using Pico.Core.Tasks;

namespace Pico.Agent.ClientPorts;

/// <summary>
/// Warns if a forwarder's token is about to expire while sessions are open.
/// The sessions outlive the token, so nothing else shows that the next server restart will cut them. Thread-safe.
/// </summary>
/// <param name="read">Returns the current token, or null.</param>
/// <param name="count">Returns the number of open sessions.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Receives the warning.</param>
internal sealed partial class ExpiryWarning(Func<Task<Credential?>> read, Func<int> count, TimeProvider time, ILogger logger)
{
    /// <summary>Caps each delay, because a token may last for months and a timer cannot wait that long.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(1);

    private volatile Credential? _warned;
    private int _isWatching;

    /// <summary>Called when a session begins. Watches the expiry of <paramref name="credential"/> in the background.</summary>
    public void Watch(Credential credential, CancellationToken over)
    {
        if (credential.Expires is not null && credential != _warned && Interlocked.Exchange(ref _isWatching, 1) == 0)
            ProcessLoop.Start("watching the token's expiry", () => WatchAsync(credential, over), time, over);
    }

    private async Task WatchAsync(Credential credential, CancellationToken over)
    {
        while (credential.Expires is { } expires && !over.IsCancellationRequested)
        {
            var left = expires - CredentialSource.WarnBefore - time.GetUtcNow();
            if (left <= TimeSpan.Zero)
            {
                Warn(credential, expires);
                break;
            }

            await Task.Delay(left < LongestWait ? TimerWait.For(left) : LongestWait, time, over).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            credential = await read() ?? credential;
        }

        Volatile.Write(ref _isWatching, 0);
    }

    private void Warn(Credential credential, DateTimeOffset expires)
    {
        if (count() is not (> 0 and var open))
            return;
        _warned = credential;
        LogExpires(expires, open);
    }

    [LoggerMessage(3629, LogLevel.Warning,
        "The token expires at {Expires:u}. After that, the open connections ({Count}) will be dropped if their server stops. "
        + "Write a new token to the file specified by --token-file")]
    private partial void LogExpires(DateTimeOffset expires, int count);
}
