using System.Net;
using System.Net.Sockets;
using Pico.Core;

namespace Pico.Agent.Net;

/// <summary>
/// The addresses of one host. The last ones stay in use for an hour while the resolver is slow or down (as in RFC 8767); the answer that the name does
/// not exist removes them at once.
/// One look-up runs at a time. It outlives the callers who gave up, so a slow answer still helps the next one.
/// </summary>
/// <param name="host">A name or an address.</param>
/// <param name="lifetime">How long an answer is cached. A resolver failure extends the last answer by this time.</param>
/// <param name="time">The clock.</param>
/// <param name="resolve">Asks the resolver. Default: <see cref="SharedLookUps.ResolveAsync"/>.</param>
internal sealed class ResolvedName(string host, TimeSpan lifetime, TimeProvider time, Func<string, Task<IPAddress[]>>? resolve = null)
{
    // Stale addresses are dropped after this long, because they may belong to another service by then.
    private static readonly TimeSpan MaxOutage = TimeSpan.FromHours(1);

    // glibc asks its second nameserver after 5 s, and a server waits 10 s for a stream.
    private static readonly TimeSpan MinLookUpTimeout = TimeSpan.FromSeconds(8);

    private readonly IPAddress[]? _literal = IPAddress.TryParse(host, out var address) ? [address] : null;
    private readonly Lock _lock = new();
    private volatile Known? _known;
    private (Task<IPAddress[]>? Result, long Began) _lookUp; // under _lock

    /// <inheritdoc cref="SharedLookUps.Refreshes"/>
    public SemaphoreSlim? Refreshes { get; init; } = resolve is null ? SharedLookUps.Refreshes : null;

    /// <summary>True if an address is known, so that <see cref="GetAsync"/> does not depend on the resolver.</summary>
    public bool HasAddress => _literal is not null || _known is not null;

    /// <summary>How long to wait for a name without a known address. <paramref name="connectTimeout"/> starts only afterwards.</summary>
    public static TimeSpan LookUpTimeout(TimeSpan connectTimeout) => connectTimeout > MinLookUpTimeout ? connectTimeout : MinLookUpTimeout;

    /// <summary>The time for connecting after a look-up. Both together exceed <see cref="LookUpTimeout"/> by a second at most.</summary>
    public static TimeSpan TimeoutAfterLookUp(TimeSpan connectTimeout, TimeSpan lookUpTime)
    {
        var left = LookUpTimeout(connectTimeout) + TimeSpan.FromSeconds(1) - lookUpTime;
        return TimeSpan.FromTicks(Math.Clamp(left.Ticks, 0, connectTimeout.Ticks));
    }

    /// <summary>
    /// Returns at least one address; the caller must not change the array. Throws <see cref="SocketException"/> with a message that names the host,
    /// also when <paramref name="cancellationToken"/> ends the wait.
    /// </summary>
    /// <param name="connectTimeout">A look-up may take a quarter of it before the last addresses are used.</param>
    /// <param name="cancellationToken">Ends the wait, but not the look-up.</param>
    public async ValueTask<IPAddress[]> GetAsync(TimeSpan connectTimeout, CancellationToken cancellationToken)
    {
        if (_literal is not null)
            return _literal;
        var known = _known;
        if (known is not null && time.GetElapsedTime(known.At) < lifetime)
            return known.Addresses;

        var (lookUp, began) = LookUp();
        var left = (connectTimeout / 4) - time.GetElapsedTime(began);
        var wait = known is null ? Timeout.InfiniteTimeSpan : left > TimeSpan.Zero ? left : TimeSpan.Zero;
        await ((Task)lookUp).WaitAsync(wait, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return lookUp.IsCompleted ? await lookUp : known?.Addresses ?? throw Failure(SocketError.TryAgain, "the resolver did not respond in time");
    }

    private (Task<IPAddress[]> Result, long Began) LookUp()
    {
        lock (_lock)
        {
            if (_lookUp.Result is not { IsCompleted: false })
            {
                _lookUp.Began = time.GetTimestamp();
                _lookUp.Result = LookUpAsync();
            }

            return (_lookUp.Result, _lookUp.Began);
        }
    }

    private async Task<IPAddress[]> LookUpAsync()
    {
        IPAddress[] addresses;
        long? failingSince = null;
        try
        {
            addresses = await AskResolverAsync();
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData)
        {
            _known = null;
            throw Failure(e.SocketErrorCode, Cause.Of(e));
        }
        catch (SocketException e)
        {
            if (_known is not { } last || time.GetElapsedTime(last.FailingSince ?? time.GetTimestamp()) >= MaxOutage)
            {
                _known = null;
                throw Failure(e.SocketErrorCode, e.SocketErrorCode == SocketError.TryAgain ? "no resolver responded" : Cause.Of(e));
            }

            (addresses, failingSince) = (last.Addresses, last.FailingSince ?? time.GetTimestamp());
        }

        _known = new Known(time.GetTimestamp(), failingSince, addresses);
        return addresses;
    }

    private async Task<IPAddress[]> AskResolverAsync()
    {
        var turns = _known is null ? null : Refreshes;
        if (turns is not null)
            await turns.WaitAsync();
        try
        {
            return await (resolve ?? SharedLookUps.ResolveAsync)(host);
        }
        finally
        {
            turns?.Release();
        }
    }

    private SocketException Failure(SocketError error, string reason) => new((int)error, $"{host} cannot be resolved: {reason}");

    private sealed record Known(long At, long? FailingSince, IPAddress[] Addresses);
}
