using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.AspNetCore.Hosting;

/// <summary>
/// Gets credentials from <see cref="PicoOptions.TokenProvider"/>. A provider may mint a new token at each call, and servers must verify each one.
/// So the provider is called only if there is no token, half of the token's remaining lifetime has passed, or a server has rejected the token.
/// </summary>
internal sealed class ProvidedCredentials(Func<CancellationToken, ValueTask<string>> provider, TimeProvider time, ILogger logger) : ICredentialSource
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ShortestPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(1);

    private readonly TaskCompletionSource<Credential> _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Credential? _current;

    /// <inheritdoc/>
    public async Task<Credential> ReadAsync(CancellationToken cancellationToken)
    {
        if (_current is { } current)
            return current;
        // Two tunnels may request a token concurrently. Both use the token that arrives first.
        var given = new Credential(await AskAsync(cancellationToken));
        current = Interlocked.CompareExchange(ref _current, given, null) ?? given;
        _first.TrySetResult(current);
        return current;
    }

    /// <inheritdoc/>
    public async Task WatchAsync(CancellationToken stop)
    {
        try
        {
            var current = await _first.Task.WaitAsync(stop);
            var pause = ShortestPause;
            while (true)
            {
                await Task.Delay(pause, time, stop);
                await current.Rejected.WaitAsync(UntilRenewal(current), time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                // Back off if the provider keeps returning rejected or expired tokens.
                var isUseless = current.Rejected.IsCompleted || current.Expires <= time.GetUtcNow();
                pause = !isUseless ? ShortestPause : pause * 2 < LongestPause ? pause * 2 : LongestPause;
                current = await RenewAsync(current, stop);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The agent stops.
        }
    }

    private TimeSpan UntilRenewal(Credential credential) => credential.Expires is { } expires
        ? TimeSpan.FromTicks(Math.Clamp((expires - time.GetUtcNow()).Ticks / 2, 0, LongestWait.Ticks))
        : Timeout.InfiniteTimeSpan;

    private async Task<Credential> RenewAsync(Credential former, CancellationToken stop)
    {
        try
        {
            var token = await AskAsync(stop);
            if (token == former.Token)
                return former;
            var renewed = _current = new Credential(token);
            Log.TokenReplaced(logger);
            former.Replace();
            return renewed;
        }
        catch (TunnelException e)
        {
            Log.TokenNotRenewed(logger, e.Message);
            return former;
        }
    }

    private async Task<string> AskAsync(CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(CallTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        var deadline = either.Token;
        string? token;
        try
        {
            // The application's provider may block or ignore cancellation, so run it on the thread pool, and stop waiting at the deadline.
            token = await Task.Run(() => provider(deadline).AsTask(), deadline).WaitAsync(deadline);
        }
        catch (Exception e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var reason = timeout.IsCancellationRequested ? $"did not respond within {CallTimeout.TotalSeconds} s" : $"failed: {e.Message}";
            throw new TunnelException(TunnelError.Internal, $"the token provider {reason}", e);
        }

        return !string.IsNullOrEmpty(token) && TokenSource.IsToken(token)
            ? token
            : throw new TunnelException(TunnelError.Internal, "the token provider did not return a valid token (printable ASCII without spaces)");
    }
}
