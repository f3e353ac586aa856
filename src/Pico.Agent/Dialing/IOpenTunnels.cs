namespace Pico.Agent.Dialing;

/// <summary>The agent's connected tunnels, on which a token's trial can offer it as a dry run. That needs no new connection.</summary>
internal interface IOpenTunnels
{
    /// <summary>True if a tunnel is connected.</summary>
    bool Exist { get; }

    /// <summary>True if one of the tunnels would adopt <paramref name="candidate"/>.</summary>
    /// <param name="candidate">The changed token.</param>
    /// <param name="isValid">A server has verified the token just now, so a tunnel that has refused it before may be asked again.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    Task<bool> WouldRenewAsync(Credential candidate, bool isValid, CancellationToken cancellationToken);

    /// <summary>Offers a rejected token once on each tunnel, also on those that open before <paramref name="trialEnded"/>.</summary>
    /// <remarks>The rejected connection was anonymous. Only on a tunnel does the server learn whose token it refuses.</remarks>
    void OfferRejected(Credential candidate, CancellationToken trialEnded);
}
