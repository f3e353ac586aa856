using Pico.Core.Files;
using Pico.Model.Catalog;
using Pico.Server.Auth.Revocation;

namespace Pico.Server.Auth;

/// <summary>
/// Which tokens (JWT, RFC 7519) one port accepts. Without any key the port asks for none. Several keys may be given at once, so that they can be rotated. What each option does stands in
/// <see cref="TokenAuthDefinitions"/>; the names here follow the port's, as in <c>proxy.auth.secret</c>.
/// </summary>
public sealed class TokenAuthOptions
{
    /// <summary><c>secret</c>, as text of UTF-8. HS512 needs 64 bytes.</summary>
    public string Secret { get; set; } = "";

    /// <summary><c>secret-files</c>. White space at the end is ignored.</summary>
    public IReadOnlyList<string> SecretFiles { get; set; } = [];

    /// <summary><c>public-key</c>: RSA of at least 2048 bits, or EC on P-256, P-384, P-521. Several may follow each other.</summary>
    public string PublicKey { get; set; } = "";

    /// <summary><c>public-key-files</c>.</summary>
    public IReadOnlyList<string> PublicKeyFiles { get; set; } = [];

    /// <summary><c>jwks-file</c> (RFC 7517).</summary>
    public string JwksFile { get; set; } = "";

    /// <summary><c>jwks-url</c>.</summary>
    public string JwksUrl { get; set; } = "";

    /// <summary><c>algorithms</c>. Empty: all that a key fits.</summary>
    public IReadOnlyList<string> Algorithms { get; set; } = [];

    /// <summary><c>issuer</c>.</summary>
    public string Issuer { get; set; } = "";

    /// <summary><c>audience</c>.</summary>
    public string Audience { get; set; } = "";

    /// <summary><c>clock-skew</c>.</summary>
    public TimeSpan ClockSkew { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary><c>require-endpoints</c>. Null: only a token of <see cref="JwksUrl"/> needs the claim, in any spelling.</summary>
    public bool? RequireEndpoints { get; set; }

    /// <summary><c>revoked-file</c>.</summary>
    public string RevokedFile { get; set; } = "";

    /// <summary>A second source of revoked tokens, beside <see cref="RevokedFile"/>.</summary>
    public RevokedFeed RevokedFeed { get; } = new();

    /// <summary><c>customers-file</c>, of the upstream port only.</summary>
    public string CustomersFile { get; set; } = "";

    /// <summary>
    /// Splits the text of <see cref="CustomersFile"/> into documents with their first lines, or throws <see cref="FormatException"/>.
    /// The server itself reads no YAML, so whoever sets that file sets this too.
    /// </summary>
    public Func<string, IReadOnlyList<YamlDocument>> ReadDocuments { get; set; } =
        static _ => throw new InvalidOperationException($"{nameof(CustomersFile)} requires {nameof(ReadDocuments)}.");

    /// <summary>Gives the customers' records where there is no <see cref="CustomersFile"/>. It does not make the port ask other agents for tokens.</summary>
    public ICustomerSource? CustomerSource { get; set; }

    /// <summary>Gives the PicoWorkloadClusters, at the upstream port only. It does not make the port ask for tokens.</summary>
    public IWorkloadClusterSource? WorkloadClusterSource { get; set; }

    /// <summary>Gives the PicoEndpoints' claims on endpoint IDs, at the upstream port only. Without it, tokens alone decide.</summary>
    public IEndpointClaims? ClaimSource { get; set; }

    /// <summary>True when the port asks for a token.</summary>
    public bool IsEnabled => HasKeys || CustomersFile.Length > 0;

    /// <summary>True when any key was given.</summary>
    public bool HasKeys =>
        Secret.Length > 0 || SecretFiles.Count > 0 || PublicKey.Length > 0 || PublicKeyFiles.Count > 0 || JwksFile.Length > 0 || JwksUrl.Length > 0;

    /// <summary>True if a token with this <c>iss</c> can be accepted.</summary>
    internal bool AcceptsIssuer(string issuer) => Issuer.Length == 0 || Issuer == issuer;
}
