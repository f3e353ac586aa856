using Pico.Tunnel;

namespace Pico.Agent.Dialing;

internal interface ICredentialSource
{
    /// <summary>Returns the current credential. Throws <see cref="TunnelException"/> if there is none.</summary>
    Task<Credential> ReadAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Watches for new credentials until <paramref name="stop"/>, and calls <see cref="Credential.Replace"/> on each superseded one. Never throws.
    /// </summary>
    Task WatchAsync(CancellationToken stop);
}
