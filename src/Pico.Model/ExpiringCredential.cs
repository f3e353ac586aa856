using Pico.Core;
using Pico.Model.Customers;

namespace Pico.Model;

/// <summary>A credential that an agent uses, and that somebody must replace before it expires.</summary>
/// <param name="Holder">The customer, or else the token's subject, or else the agent's name.</param>
/// <param name="Agent">The name of an agent that uses it.</param>
/// <param name="Fingerprint">The credential's fingerprint.</param>
/// <param name="ExpiresAt">When it expires.</param>
/// <param name="IsSecret">True for a customer's secret, false for a token.</param>
public sealed record ExpiringCredential(string Holder, string Agent, string Fingerprint, DateTimeOffset ExpiresAt, bool IsSecret)
{
    private static readonly TimeSpan NoticeOfSecret = TimeSpan.FromDays(3);
    private static readonly TimeSpan NoticeOfToken = TimeSpan.FromDays(1);

    // Programs renew shorter-lived tokens, often less than a day before they expire.
    private static readonly TimeSpan LongLifetime = TimeSpan.FromDays(7);

    /// <summary>True if a token lasts so long that its expiry deserves a warning. False if either date is unknown.</summary>
    public static bool IsLongLived(DateTimeOffset? issuedAt, DateTimeOffset? expiresAt) => expiresAt - issuedAt >= LongLifetime;

    /// <summary>The credentials that a customer's agents use and that will expire, however far ahead.</summary>
    public static IEnumerable<ExpiringCredential> Of(Customer customer, CustomerPresence presence)
    {
        foreach (var agent in presence.Agents)
        {
            if (customer.Credentials.FirstOrDefault(secret => secret.Fingerprint == agent.Credential)?.Expires is { } expires)
                yield return new(customer.Name, agent.Name, agent.Credential, expires, IsSecret: true);
        }

        foreach (var agent in presence.TokenAgents ?? [])
        {
            if (agent.TokenExpiresAt is { } expires)
                yield return new(customer.Name, agent.Name, agent.Credential, expires, IsSecret: false);
        }
    }

    /// <summary>Returns the warning about the customer's credential that expires first; null if none is due.</summary>
    public static HealthFinding? FindWarning(Customer customer, CustomerPresence presence, DateTimeOffset now)
    {
        if (FirstOfEachHolder(Of(customer, presence).Where(credential => credential.IsDue(now))).FirstOrDefault() is not { } first)
            return null;
        var hasSuccessor = customer.Credentials.Any(secret => !(secret.Expires <= first.ExpiresAt));
        return new(HealthCause.CredentialExpiring, first.Explain(hasSuccessor));
    }

    /// <summary>Keeps each holder's credential that expires first, in order of expiry.</summary>
    public static IEnumerable<ExpiringCredential> FirstOfEachHolder(IEnumerable<ExpiringCredential> credentials) => credentials
        .OrderBy(static credential => credential.ExpiresAt)
        .ThenBy(static credential => credential.Agent, StringComparer.Ordinal)
        .DistinctBy(static credential => (credential.Holder, credential.IsSecret));

    /// <summary>How long it is until the warning begins; zero or less once it has.</summary>
    public TimeSpan UntilDue(DateTimeOffset now) => ExpiresAt - now - (IsSecret ? NoticeOfSecret : NoticeOfToken);

    /// <summary>True in a secret's last three days, and in a token's last day.</summary>
    public bool IsDue(DateTimeOffset now) => UntilDue(now) <= TimeSpan.Zero;

    /// <summary>Says who uses it, when it expires, and what to do. <paramref name="hasSuccessor"/>: the customer has a secret that lasts longer.</summary>
    public string Explain(bool hasSuccessor = false)
    {
        var remedy = (IsSecret, hasSuccessor) switch
        {
            (true, true) => "Ask the customer to install the new secret.",
            (true, false) => "Create a new secret with 'pico invite --new-secret', and ask the customer to install it.",
            _ => "Give the agent a new token.",
        };
        return $"The agent {Agent} uses a {(IsSecret ? "secret" : "token")} that expires at {Timestamp.Format(ExpiresAt)}. {remedy}";
    }
}
