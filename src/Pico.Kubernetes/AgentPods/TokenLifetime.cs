namespace Pico.Kubernetes.AgentPods;

/// <summary>
/// How long a sidecar's token must be valid. The kubelet renews a token when a fifth of its life is left, or when it is a day old.
/// But it renews none for a pod that is being deleted. So the lifetime left just before a renewal must cover the sidecar's shutdown.
/// </summary>
internal static class TokenLifetime
{
    private const int PartsOfALife = 5;

    // The kubelet refreshes a pod's volumes at least this often.
    private const long RenewalDelaySeconds = 90;

    // The cap is needed because Kubernetes limits token lifetimes but not grace periods. Also, a leaked token should not last for years.
    public const long LongestEndSeconds = 7 * SecondsOfADay;
    private const long SecondsOfADay = 24 * 60 * 60;

    /// <summary>The lifetime for a sidecar that works for <paramref name="endSeconds"/> after its pod is deleted: <paramref name="usual"/>, or more.</summary>
    public static TimeSpan Fit(TimeSpan usual, long endSeconds)
    {
        var left = Math.Clamp(endSeconds, 0, LongestEndSeconds) + RenewalDelaySeconds;
        var needed = TimeSpan.FromSeconds(Math.Min(PartsOfALife * left, SecondsOfADay + left));
        return needed > usual ? needed : usual;
    }
}
