namespace Pico.Model;

/// <summary>A service that has failed through each of some tunnels, and has not been reached through them since.</summary>
/// <param name="EndpointId">Its endpoint.</param>
/// <param name="Error">What failed, as a sentence.</param>
/// <param name="Since">When it began to fail through the last of these tunnels.</param>
/// <param name="ConfirmedAt">When it last failed.</param>
public sealed record UnreachableService(string EndpointId, string Error, DateTimeOffset Since, DateTimeOffset ConfirmedAt)
{
    /// <inheritdoc cref="ServiceChange.IsRetried"/>
    public bool IsRetried { get; init; }

    /// <summary>Adds what is known of further tunnels to the same service.</summary>
    public UnreachableService Merge(UnreachableService? other)
    {
        if (other is null)
            return this;
        var latest = other.ConfirmedAt > ConfirmedAt ? other : this;
        return latest with { Since = other.Since > Since ? other.Since : Since, IsRetried = IsRetried && other.IsRetried };
    }
}
