using System.Net.Security;
using System.Net.Sockets;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Tests.Certificates;
using Pico.Tests.Server;

namespace Pico.Tests.Agent.Dialing;

/// <summary>A second handshake with a server resumes the TLS session, which spares the server its signature.</summary>
public sealed class TlsResumptionTests
{
    [Fact(Timeout = 60_000)]
    public async Task Connection_AfterAReset_ResumesItsSession_AndSoGetsNoCertificate()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        using var folder = new TestFolder();
        using var authority = new TestAuthority("authority");
        using var certificate = authority.Issue("resumed.test");
        var settings = new TlsSettings { CaFile = TestAuthority.WriteChain(folder.Path, "ca.crt", authority.Certificate) };
        var options = new SslServerAuthenticationOptions { ServerCertificateContext = TestTls.Context(certificate) };
        using var service = new TestService();
        var sent = new List<long>();

        for (var i = 0; i < 3; i++)
        {
            using var near = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await near.ConnectAsync("127.0.0.1", service.Port, cancellationToken);
            using var far = await service.Connections.Reader.ReadAsync(cancellationToken);
            var accepting = TestTls.AcceptAsync(far, options);
            await using var counted = new CountingStream(near);
            await using var client = await TlsClient.AuthenticateAsync(counted, "resumed.test", settings, TlsAdvice.Server, cancellationToken);
            sent.Add(counted.Received);
            await using var server = await accepting;
            await server.WriteAsync(new byte[1], cancellationToken); // the tickets come before it
            await client.ReadExactlyAsync(new byte[1], cancellationToken);
            far.Close(timeout: 0);
            await Assert.ThrowsAnyAsync<IOException>(() => client.ReadExactlyAsync(new byte[1], cancellationToken).AsTask());
        }

        Assert.All(sent.Skip(1), bytes => Assert.InRange(bytes, 1, sent[0] - certificate.RawData.Length));
    }

    private sealed class CountingStream(Socket socket) : NetworkStream(socket)
    {
        public long Received { get; private set; }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = await base.ReadAsync(buffer, cancellationToken);
            Received += count;
            return count;
        }
    }
}
