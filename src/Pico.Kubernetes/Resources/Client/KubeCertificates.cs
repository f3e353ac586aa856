namespace Pico.Kubernetes.Resources.Client;

/// <summary>The certificates for the API server's TLS. Each is PEM in base64, or null.</summary>
/// <param name="Authorities">The CAs that the client trusts.</param>
/// <param name="Certificate">The client's own chain.</param>
/// <param name="Key">The client's private key.</param>
internal sealed record KubeCertificates(string? Authorities, string? Certificate = null, string? Key = null)
{
    /// <summary>Keeps the private key out of logs.</summary>
    public override string ToString() => nameof(KubeCertificates);
}
