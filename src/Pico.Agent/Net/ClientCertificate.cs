using System.ComponentModel;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Pico.Agent.Endpoints;
using Pico.Core;
using Pico.Core.Customers;
using Pico.Core.Files;
using Pico.Core.Net;

namespace Pico.Agent.Net;

/// <summary>Loads the certificate that the agent presents to a server or service, and explains why a peer refuses it.</summary>
internal static class ClientCertificate
{
    /// <summary>The variable in which systemd names the folder of the files that it has read for a service.</summary>
    public const string CopiesVariable = "CREDENTIALS_DIRECTORY";

    private const string AnyUsage = "2.5.29.37.0";

    private static readonly ParsedFiles<SslStreamCertificateContext> Parsed = new();

    /// <summary>The name under which systemd gives an installed agent a copy of <paramref name="path"/>.</summary>
    public static string NameOfCopy(string path) => $"tls-{CustomerSecret.Hash(path)[..16]}";

    /// <summary>The certificate of <paramref name="settings"/> as its files are now. Throws <see cref="TlsException"/>.</summary>
    public static SslStreamCertificateContext Read(TlsSettings settings)
    {
        try
        {
            var (file, key) = ReadFiles(settings.CertificateFile, settings.KeyFile);
            return Parsed.Get(settings.CertificateFile, [.. file, 0, .. key], () =>
            {
                var chain = PemCertificates.ReadChain(file, key);
                var certificate = PemCertificates.WithKey(chain, key);
                return SentChain.Create(OperatingSystem.IsWindows() ? SchannelKeys.Store(certificate) : certificate, chain);
            });
        }
        catch (Exception e) when (e is FormatException or CryptographicException or ArgumentException or IOException or UnauthorizedAccessException)
        {
            throw new TlsException(
                TlsFault.File, $"the client certificate {settings.CertificateFile} cannot be used with the key {settings.KeyFile}: {Cause.Of(e)}");
        }
    }

    /// <summary>Why no peer can accept the certificate of <paramref name="settings"/>; null if nothing shows that, or there is none.</summary>
    public static string? FindFlaw(TlsSettings settings, DateTimeOffset now)
    {
        try
        {
            return settings.CertificateFile.Length > 0 && FindFlaw(Read(settings).TargetCertificate, now) is { } flaw
                ? $"the client certificate {settings.CertificateFile} {flaw}"
                : null;
        }
        catch (TlsException e)
        {
            return e.Message;
        }
    }

    /// <summary>
    /// What a peer's alert says of the client's certificate (RFC 8446, section 6.2); null for any other <paramref name="failure"/>.
    /// With TLS 1.3 the client's handshake has ended by then, so the alert comes with the first read.
    /// </summary>
    public static string? FindAlert(Exception failure) => failure.GetBaseException() switch
    {
        // OpenSSL's reason code is 1000 plus the alert's number.
        CryptographicException { HResult: var code } when !OperatingSystem.IsWindows() => ((code & 0xFFF) - 1000) switch
        {
            40 => "handshake failure", // .NET's servers send it for each refused certificate
            42 => "bad certificate",
            43 => "unsupported certificate",
            44 => "certificate revoked",
            45 => "certificate expired",
            46 => "certificate unknown",
            48 => "unknown CA",
            116 => "certificate required",
            _ => null,
        },
        Win32Exception { NativeErrorCode: var code } => unchecked((uint)code) switch
        {
            0x80090325 => "unknown CA", // SEC_E_UNTRUSTED_ROOT
            0x80090327 => "certificate unknown", // SEC_E_CERT_UNKNOWN
            0x80090328 => "certificate expired", // SEC_E_CERT_EXPIRED
            _ => null,
        },
        _ => null,
    };

    private static string? FindFlaw(X509Certificate2 certificate, DateTimeOffset now)
    {
        DateTimeOffset begin = certificate.NotBefore.ToUniversalTime(), end = certificate.NotAfter.ToUniversalTime();
        if (now < begin || now > end)
            return now < begin ? $"is not valid before {Timestamp.Format(begin)}" : $"expired at {Timestamp.Format(end)}";
        var usages = certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>().FirstOrDefault()?.EnhancedKeyUsages;
        return usages is null || usages.Cast<Oid>().Any(usage => usage.Value is TrustAnchors.ClientUsage or AnyUsage)
            ? null
            : "lacks the clientAuth extended key usage";
    }

    // If only root can read a file, both come from systemd's copies, since a renewed certificate would not match the copied key.
    private static (byte[] Certificate, byte[] Key) ReadFiles(string certificate, string key)
    {
        try
        {
            return (InputFile.ReadBytes(certificate), InputFile.ReadBytes(key));
        }
        catch (UnauthorizedAccessException) when (FindCopy(certificate) is { } certificateCopy && FindCopy(key) is { } keyCopy)
        {
            return (InputFile.ReadBytes(certificateCopy), InputFile.ReadBytes(keyCopy));
        }
    }

    private static string? FindCopy(string path) =>
        Environment.GetEnvironmentVariable(CopiesVariable) is [_, ..] folder && Path.Combine(folder, NameOfCopy(path)) is var copy && File.Exists(copy)
            ? copy
            : null;
}
