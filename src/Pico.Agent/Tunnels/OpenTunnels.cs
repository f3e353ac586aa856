using Pico.Agent.Dialing;

namespace Pico.Agent.Tunnels;

/// <summary>Offers a token that is on trial to the connected tunnels of a <see cref="TunnelSet"/>, as a dry run. Thread-safe.</summary>
internal sealed class OpenTunnels : IOpenTunnels
{
    private readonly TunnelSet _tunnels;
    private volatile Rejection? _rejection;

    /// <summary>Follows <paramref name="tunnels"/> for as long as they exist.</summary>
    public OpenTunnels(TunnelSet tunnels)
    {
        _tunnels = tunnels;
        tunnels.Changed += OfferRejected;
    }

    /// <inheritdoc/>
    public bool Exist => _tunnels.Connected.Length > 0;

    /// <inheritdoc/>
    public async Task<bool> WouldRenewAsync(Credential candidate, bool isValid, CancellationToken cancellationToken)
    {
        foreach (var session in _tunnels.Connected)
        {
            if (await session.Credential.WouldRenewAsync(candidate, isValid, cancellationToken))
                return true;
        }

        return false;
    }

    /// <inheritdoc/>
    public void OfferRejected(Credential candidate, CancellationToken trialEnded)
    {
        _rejection = new(candidate, trialEnded);
        OfferRejected();
    }

    private void OfferRejected()
    {
        if (_rejection is not { TrialEnded.IsCancellationRequested: false } rejection)
            return;
        foreach (var session in _tunnels.Connected)
            session.Credential.OfferOnce(rejection.Candidate);
    }

    private sealed record Rejection(Credential Candidate, CancellationToken TrialEnded);
}
