using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Tunnels;

/// <summary>
/// How long one slot waits after a failure: a random time under a bound that doubles from <paramref name="min"/> to <paramref name="max"/>
/// ("full jitter", so that agents that lost the same server come back spread). Without clock or log.
/// </summary>
internal sealed class ReconnectBackoff(TimeSpan min, TimeSpan max, Func<double> random)
{
    /// <summary>A credential that is rejected is tried again slowly: it may be rotated, but hammering does not help.</summary>
    public static readonly TimeSpan RejectedMin = TimeSpan.FromSeconds(30);

    /// <inheritdoc cref="RejectedMin"/>
    public static readonly TimeSpan RejectedMax = TimeSpan.FromSeconds(60);

    /// <summary>A customer's secret is judged by a record that can change at any time, and the agent cannot see that.</summary>
    public static readonly TimeSpan SecretMin = TimeSpan.FromSeconds(8);

    /// <inheritdoc cref="SecretMin"/>
    public static readonly TimeSpan SecretMax = TimeSpan.FromSeconds(13);

    private int _failures;

    /// <summary>The next bound is the least one again.</summary>
    public void Reset() => _failures = 0;

    public TimeSpan Next(Exception failure, bool hasSecret = false)
    {
        if (failure is TunnelLostException { WasLasting: true })
            Reset();
        else if (failure is TunnelException { Error: TunnelError.Unauthorized or TunnelError.TokenExpired })
            return hasSecret ? Between(SecretMin, SecretMax) : Between(RejectedMin, RejectedMax);
        var bound = Math.Min(max.TotalMilliseconds, min.TotalMilliseconds * Math.Pow(2, Math.Min(_failures, 30)));
        _failures++;
        return TimeSpan.FromMilliseconds(bound * random());
    }

    private TimeSpan Between(TimeSpan least, TimeSpan most) => least + ((most - least) * random());
}
