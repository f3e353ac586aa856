using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Pico.Agent.Endpoints;
using Pico.Options;
using Pico.Options.Files;
using Pico.Options.Net;

namespace Pico.Agent.Net;

/// <summary>The client's side of TLS. All files are read when they are needed, so that they may be replaced at any time.</summary>
internal static class TlsClient
{
    /// <summary>TLS with a port of Pico that is given by an <c>https://</c> URL.</summary>
    public static Task<SslStream> AuthenticateAsync(Stream inner, string host, TlsSettings settings, CancellationToken cancellationToken) =>
        AuthenticateAsync(inner, host, settings, TlsAdvice.HttpPort, cancellationToken);

    /// <summary>Takes ownership of <paramref name="inner"/>. Throws <see cref="AuthenticationException"/> when the server is not trusted, or a file of the settings is wrong.</summary>
    public static async Task<SslStream> AuthenticateAsync(
        Stream inner, string host, TlsSettings settings, TlsAdvice advice, CancellationToken cancellationToken, bool isHttp2 = false)
    {
        var tls = new SslStream(inner, leaveInnerStreamOpen: false);
        SslClientAuthenticationOptions? options = null;
        try
        {
            options = Options(host, settings);
            if (isHttp2)
                options.ApplicationProtocols = [SslApplicationProtocol.Http2];
            await tls.AuthenticateAsClientAsync(options, cancellationToken);
            return !isHttp2 || tls.NegotiatedApplicationProtocol == SslApplicationProtocol.Http2 ? tls : throw new AuthenticationException(TlsAdvice.NoHttp2);
        }
        catch (Exception e)
        {
            await tls.DisposeAsync();
            if (options is not null && e is AuthenticationException)
                throw new AuthenticationException((isHttp2 ? advice with { Plain = "h2c://" } : advice).Explain(e, settings));
            throw;
        }
    }

    /// <summary>What <paramref name="settings"/> mean for a connection to <paramref name="host"/>. Throws <see cref="AuthenticationException"/> that names a wrong file.</summary>
    public static SslClientAuthenticationOptions Options(string host, TlsSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = HostName.ToAscii(settings.ServerName.Length > 0 ? settings.ServerName : host),
        };
        if (settings.CertificateFile.Length > 0)
            options.ClientCertificateContext = Certificate(settings);
        if (settings.OffersLegacyCiphers)
            LegacyCiphers.Offer(options);
        if (settings.Insecure)
#pragma warning disable CA5359 // What the option is for; off by default.
            options.RemoteCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
        else if (settings.CaFile.Length > 0 || settings.CaPem.Length > 0)
            TrustAnchors.TrustOnly(options, [.. Embedded(settings.CaPem), .. settings.CaFile.Length > 0 ? Authorities(settings.CaFile) : []]);
        return options;
    }

    private static SslStreamCertificateContext Certificate(TlsSettings settings)
    {
        try
        {
            var chain = PemCertificates.Read(InputFile.ReadBytes(settings.CertificateFile));
            var certificate = PemCertificates.WithKey(chain, InputFile.ReadBytes(settings.KeyFile));
            return SslStreamCertificateContext.Create(OperatingSystem.IsWindows() ? SchannelKeys.Store(certificate) : certificate, chain, offline: true);
        }
        catch (Exception e) when (e is FormatException or CryptographicException or ArgumentException or IOException or UnauthorizedAccessException)
        {
            throw new AuthenticationException($"the client certificate {settings.CertificateFile} cannot be used with the key {settings.KeyFile}: {Cause.Of(e)}");
        }
    }

    private static X509Certificate2Collection Embedded(string pem)
    {
        try
        {
            return pem.Length == 0 ? [] : PemCertificates.Read(Encoding.UTF8.GetBytes(pem));
        }
        catch (FormatException e)
        {
            throw new AuthenticationException($"the certificates of server-tls.ca cannot be used: {Cause.Of(e)}");
        }
    }

    private static X509Certificate2Collection Authorities(string caFile)
    {
        try
        {
            return PemCertificates.Read(InputFile.ReadBytes(caFile));
        }
        catch (FormatException e)
        {
            throw new AuthenticationException($"the CA file {caFile} is no PEM file with certificates: {Cause.Of(e)}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new AuthenticationException($"the CA file {caFile} cannot be read: {Cause.Of(e)}");
        }
    }
}
