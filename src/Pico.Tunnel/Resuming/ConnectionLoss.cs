namespace Pico.Tunnel.Resuming;

/// <summary>A tunnel has lost its connection.</summary>
/// <param name="agent">The identity in its agent's HELLO.</param>
/// <param name="credential">The identity of the credential that it was opened with.</param>
/// <param name="at">When.</param>
internal sealed class ConnectionLoss(string agent, string credential, TimeSpan at)
{
    private volatile bool _isPartOfOutage;

    /// <summary>The identity in its agent's HELLO.</summary>
    public string Agent => agent;

    /// <summary>The identity of the credential that it was opened with.</summary>
    public string Credential => credential;

    /// <summary>When it happened.</summary>
    public TimeSpan At => at;

    /// <summary>True once so many agents are known to have lost their connections with it that something between them and the node is to blame.</summary>
    public bool IsPartOfOutage { get => _isPartOfOutage; set => _isPartOfOutage = value; }
}
