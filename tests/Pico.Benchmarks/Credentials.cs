using System.Buffers.Text;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Pico.Benchmarks;

/// <summary>The files that secure a run: one certificate for every port, and a token for every agent.</summary>
/// <param name="Folder">Where they are.</param>
internal sealed record Credentials(string Folder)
{
    /// <summary>The certificate is valid for this name, and for 127.0.0.1.</summary>
    public const string ServerName = "pico.test";

    /// <summary>The certificate, which is its own authority.</summary>
    public string Certificate => Path.Combine(Folder, "certificate.pem");

    /// <summary>The certificate's private key.</summary>
    public string Key => Path.Combine(Folder, "certificate.key");

    /// <summary>A token that may register every endpoint.</summary>
    public string Token => Path.Combine(Folder, "agent.token");

    /// <summary>Makes a server ask for <c>wss://</c> and a token. All agents share the token, so it has no limit.</summary>
    public string[] ServerArguments =>
    [
        "--upstream.tls.certificate-file", Certificate, "--upstream.tls.key-file", Key,
        "--upstream.auth.public-key-files", TokenKey, "--upstream.max-tunnels-per-token", "0",
    ];

    /// <summary>What an agent needs for such a server.</summary>
    public string[] AgentArguments => ["--server-tls.ca-file", Certificate, "--token-file", Token, "--http-proxy", "none"];

    /// <summary>The public key that verifies the tokens.</summary>
    public string TokenKey => Path.Combine(Folder, "token.pub");

    private string SigningKey => Path.Combine(Folder, "token.key");

    /// <summary>Writes new ones into <paramref name="folder"/>.</summary>
    public static Credentials Create(string folder, TimeProvider time)
    {
        var credentials = new Credentials(folder);
        new TestCertificate(ServerName) { Hosts = [ServerName, "127.0.0.1"], NotAfter = TestCertificate.InDays(90) }.Sign().WriteTo(folder, "certificate");
        credentials.WriteToken(time.GetUtcNow());
        return credentials;
    }

    /// <summary>The options of a client that trusts only the certificates in <paramref name="file"/>.</summary>
    public static SslClientAuthenticationOptions TrustOnly(string file)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(file);
        return new() { TargetHost = ServerName, CertificateChainPolicy = policy };
    }

    /// <summary>A handler that trusts this certificate alone.</summary>
    public SocketsHttpHandler CreateHandler() => new() { UseProxy = false, SslOptions = TrustOnly(Certificate) };

    /// <summary>A token of <paramref name="subject"/> that may register every endpoint.</summary>
    public string Mint(string subject, DateTimeOffset now)
    {
        using var key = ECDsa.Create();
        key.ImportFromPem(File.ReadAllText(SigningKey));
        var signed = Encode("""{"alg":"ES256","typ":"JWT"}""") + "." + Encode($$"""{"sub":"{{subject}}","exp":{{now.AddDays(90).ToUnixTimeSeconds()}}}""");
        return $"{signed}.{Base64Url.EncodeToString(key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256))}";
    }

    private static string Encode(string json) => Base64Url.EncodeToString(Encoding.ASCII.GetBytes(json));

    private void WriteToken(DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        File.WriteAllText(SigningKey, key.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(Token, Mint("bench", now));
        File.WriteAllText(TokenKey, key.ExportSubjectPublicKeyInfoPem());
    }
}
