using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pico.Benchmarks.Soak;

/// <summary>The vendor's certificate authority. Everybody trusts it, so certificates can be renewed.</summary>
internal sealed class SoakAuthority : IDisposable
{
    private readonly X509Certificate2 _root;
    private readonly DateTimeOffset _now;

    /// <summary>Makes the authority, and writes its certificate.</summary>
    public SoakAuthority(SoakContext context)
    {
        _now = context.Time.GetUtcNow();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=Soak authority", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        _root = request.CreateSelfSigned(_now.AddDays(-2), _now.AddYears(10));
        CertificateFile = context.Write("ca.pem", _root.ExportCertificatePem());
    }

    /// <summary>The file with its own certificate.</summary>
    public string CertificateFile { get; }

    /// <summary>A certificate for <see cref="Credentials.ServerName"/> and 127.0.0.1, followed by its key, as PEM.</summary>
    public string Issue(int days)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={Credentials.ServerName}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(Credentials.ServerName);
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.Create(_root, _now.AddDays(-1), _now.AddDays(days), RandomNumberGenerator.GetBytes(8));
        return $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n";
    }

    /// <summary>The options of a client that trusts this authority alone.</summary>
    public SslClientAuthenticationOptions CreateClientOptions() => new()
    {
        TargetHost = Credentials.ServerName,
        CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { _root },
        },
    };

    /// <inheritdoc/>
    public void Dispose() => _root.Dispose();
}
