using Pico.Agent.AuditLog;

namespace Pico.Agent.Serving;

/// <summary>What a client's failed connect says of the service.</summary>
/// <param name="Result">How it has ended.</param>
/// <param name="Dialled">For how long the service was dialled; null if the connect ended while it waited for a name or a slot.</param>
/// <param name="IsOfTls">True if it ended in the TLS handshake.</param>
internal readonly record struct FailedConnect(ConnectionResult Result, TimeSpan? Dialled, bool IsOfTls)
{
    // A server that gives up an open after so long may count that as a failure of the service.
    private static readonly TimeSpan Late = TimeSpan.FromSeconds(1.5);

    /// <summary>True if a server may now take the service for failing, and must hear of its recovery.</summary>
    public bool Counts => Result == ConnectionResult.Reset ? Dialled >= Late : Result is ConnectionResult.Unreachable or ConnectionResult.Timeout;

    /// <summary>True if the service may well be listening, so that a probe would show nothing.</summary>
    public bool MayBeListening => IsOfTls || (Dialled is null && Result != ConnectionResult.Unreachable);
}
