using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Pico.Tests.Fixtures.Agent;

/// <summary>The server's side of TLS in tests.</summary>
internal static class TestTls
{
    /// <summary>
    /// Builds the chain now, on the test's thread. With a bare certificate each handshake builds it, and OpenSSL crashes the process if the test
    /// disposes of the certificate meanwhile.
    /// </summary>
    public static SslStreamCertificateContext Context(X509Certificate2 certificate) => SslStreamCertificateContext.Create(certificate, null, offline: true);

    /// <summary>Throws <see cref="IOException"/> when the two do not like each other.</summary>
    public static async Task<SslStream> AcceptAsync(Socket socket, SslServerAuthenticationOptions options)
    {
        var tls = new SslStream(new NetworkStream(socket, ownsSocket: true));
        try
        {
            await tls.AuthenticateAsServerAsync(options);
            return tls;
        }
        catch (AuthenticationException e)
        {
            await tls.DisposeAsync();
            throw new IOException(e.Message, e);
        }
    }
}
