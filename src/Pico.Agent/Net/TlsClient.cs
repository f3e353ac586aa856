using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Pico.Agent.Endpoints;
using Pico.Core;
using Pico.Core.Files;
using Pico.Core.Net;
using Pico.Tunnel.Tls;

namespace Pico.Agent.Net;

/// <summary>The client's side of TLS. All files are read when they are needed, so that they may be replaced at any time.</summary>
/// <remarks>
/// A dial that reaches the same node again resumes the TLS session, which saves the node a signature. On Linux, that needs a host name, and not an IP
/// address.
/// </remarks>
internal static class TlsClient
{
    private static readonly ParsedFiles<Authorities> Parsed = new();

    /// <summary>TLS with a port of Pico that is given by an <c>https://</c> URL.</summary>
    public static Task<SslStream> AuthenticateAsync(Stream inner, string host, TlsSettings settings, CancellationToken cancellationToken) =>
        AuthenticateAsync(inner, host, settings, TlsAdvice.HttpPort, cancellationToken);

    /// <summary>Takes ownership of <paramref name="inner"/>. Throws <see cref="TlsException"/> when the server is not trusted, or a file is wrong.</summary>
    /// <remarks>It calls <paramref name="onTrusted"/> with the server's chain, unless the settings trust anybody.</remarks>
    public static async Task<SslStream> AuthenticateAsync(
        Stream inner, string host, TlsSettings settings, TlsAdvice advice, CancellationToken cancellationToken, bool isHttp2 = false,
        Action<X509Chain>? onTrusted = null, HandshakeTrace? trace = null)
    {
        var below = new HandshakeStream(inner) { OnWrite = trace is null ? null : trace.RecordWrite };
        var tls = new SslStream(below, leaveInnerStreamOpen: false);
        try
        {
            await below.RunAsync(() =>
            {
                if (OpenSslConfiguration.OfProcess?.Error is { } error)
                    throw new TlsException(TlsFault.Configuration, error);
                var options = Options(host, settings, onTrusted);
                if (isHttp2)
                    options.ApplicationProtocols = [SslApplicationProtocol.Http2];
                return tls.AuthenticateAsClientAsync(options, cancellationToken);
            });
            trace?.RecordSuccess();
            return !isHttp2 || tls.NegotiatedApplicationProtocol == SslApplicationProtocol.Http2
                ? tls
                : throw new TlsException(TlsFault.NoHttp2, TlsAdvice.NoHttp2);
        }
        catch (Exception e)
        {
            await tls.DisposeAsync();
            if (e is AuthenticationException and not TlsException)
                throw (isHttp2 ? advice with { Plain = "h2c://" } : advice).Explain(e, settings);
            throw;
        }
    }

    /// <summary>What <paramref name="settings"/> mean for a connection to <paramref name="host"/>. It throws for a wrong file.</summary>
    public static SslClientAuthenticationOptions Options(string host, TlsSettings settings, Action<X509Chain>? onTrusted = null)
    {
        ArgumentNullException.ThrowIfNull(settings);
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = HostName.ToAscii(settings.ServerName.Length > 0 ? settings.ServerName : host),
        };
        if (settings.OffersLegacyCiphers)
            LegacyCiphers.Offer(options);
        if (settings.Insecure)
            TrustAnybody(options);
        else if (settings.TrustsSystem)
            TrustAnchors.TrustSystem(options, SystemAuthorities.Find(), onTrusted);
        else
            TrustAnchors.TrustOnly(options, ReadAnchors(settings), onTrusted, SystemAuthorities.Find);
        if (settings.CertificateFile.Length > 0)
            SentChain.Show(options, ClientCertificate.Read(settings));
        return options;
    }

    /// <summary>Names a block among the authorities of <paramref name="settings"/> whose certificates are not read; null if there is none.</summary>
    public static string? FindUnreadAuthority(TlsSettings settings) =>
        OfFile(settings.CaFile).Unread is { } unread ? $"In {settings.CaFile}, {unread}"
        : Embedded(settings.CaPem).Unread is { } embedded ? $"In server-tls.ca, {embedded}"
        : null;

    private static X509Certificate2Collection ReadAnchors(TlsSettings settings) =>
        [.. Embedded(settings.CaPem).Certificates, .. OfFile(settings.CaFile).Certificates];

    private static void TrustAnybody(SslClientAuthenticationOptions options)
    {
        // The framework builds a chain all the same, and must download nothing for it.
        options.CertificateChainPolicy = TrustAnchors.Policy([]);
#pragma warning disable CA5359 // What the option is for; off by default.
        options.RemoteCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
    }

    private static Authorities Embedded(string pem)
    {
        try
        {
            return pem.Length == 0 ? Authorities.None : Parse(pem, Encoding.UTF8.GetBytes(pem));
        }
        catch (FormatException e)
        {
            throw new TlsException(TlsFault.File, $"the certificates in server-tls.ca cannot be used: {Cause.Of(e)}");
        }
    }

    private static Authorities OfFile(string caFile)
    {
        try
        {
            return caFile.Length == 0 ? Authorities.None : Parse(caFile, InputFile.ReadBytes(caFile));
        }
        catch (FormatException e)
        {
            throw new TlsException(TlsFault.File, $"the CA file {caFile} is not a valid PEM certificate file: {Cause.Of(e)}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new TlsException(TlsFault.File, $"the CA file {caFile} cannot be read: {Cause.Of(e)}");
        }
    }

    private static Authorities Parse(string name, byte[] file) =>
        Parsed.Get(name, file, () => new(PemCertificates.Read(file), PemCertificates.FindUnread(file)));

    private sealed record Authorities(X509Certificate2Collection Certificates, string? Unread)
    {
        public static Authorities None { get; } = new([], null);
    }
}
