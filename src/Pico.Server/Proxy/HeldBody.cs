using Microsoft.AspNetCore.Http;
using Pico.Server.Upstreams.Pooling;

namespace Pico.Server.Proxy;

/// <summary>
/// Holds back the body of a request with <c>Expect: 100-continue</c> until the service has answered, also if the client stops waiting.
/// Some services, such as Netty, take what follows a refusal for the next request. One instance serves one try. Any thread.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class HeldBody(TimeProvider time)
{
    /// <summary>How long a service may take to answer. One that ignores <c>Expect</c> waits for the body. curl and Go wait as long.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    // The sender continues inline, so that a body that has arrived is sent before an early response is handled any further.
    private readonly TaskCompletionSource _released = new();
    private volatile bool _isRefused;

    /// <summary>True once the service has sent 100 (Continue).</summary>
    public bool IsAskedFor { get; private set; }

    /// <summary>True if no more of the body may be sent.</summary>
    public bool IsRefused => _isRefused;

    /// <summary>Completes when the service has answered, the try has ended, or <see cref="Patience"/> is over.</summary>
    public async Task WaitAsync() => await _released.Task.WaitAsync(Patience, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Records a 100 (Continue) or the final status, and ends the wait.</summary>
    public void RecordAnswer(int status, AuthenticationOffer offer)
    {
        IsAskedFor |= status == StatusCodes.Status100Continue;
        _isRefused = !IsAskedFor && ExchangeRules.RefusesBody(status, offer);
        Release();
    }

    /// <summary>Ends the wait.</summary>
    public void Release() => _released.TrySetResult();
}
