using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth.Issuers;

/// <summary>An issuer from a port's options.</summary>
/// <param name="Name">The prefix of its options, for messages.</param>
/// <param name="Named">Its entry in <c>auth.issuers</c>; null for the port's own keys.</param>
/// <param name="Rules">What it asks of a token.</param>
/// <param name="Keys">Its keys.</param>
/// <param name="Verifier">Verifies its tokens.</param>
internal sealed record ConfiguredIssuer(string Name, IssuerOptions? Named, TokenAuthOptions Rules, TokenKeys Keys, TokenVerifier Verifier)
{
    /// <summary>True if its tokens are those of another cluster's ServiceAccounts.</summary>
    public bool IsWorkloadCluster => Named is { Namespaces.Count: > 0 };
}
