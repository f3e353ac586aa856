using System.Net.Security;
using System.Net.Sockets;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using TestService = Pico.Tests.Fixtures.Agent.TestService;

namespace Pico.Tests.Agent.Dialing;

/// <summary>A second handshake with a server resumes the TLS session, which spares the server its signature.</summary>
/// <remarks>.NET keeps the sessions and the ticket keys of a process in one small cache. The certificates of other tests would push them out.</remarks>
[Collection(nameof(Alone))]
public sealed class TlsResumptionTests
{
    [Fact(Timeout = 60_000)]
    public async Task Connection_AfterAReset_ResumesItsSession_AndSoGetsNoCertificate()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        using var authority = new TestAuthority("authority");
        using var certificate = authority.Issue("resumed.test");
        var settings = new TlsSettings { CaFile = CertificateFiles.WriteChain(folder.Path, "ca.crt", authority.Certificate) };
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

    [Fact(Timeout = 60_000)]
    public async Task Agent_ThatComesBackToItsNode_ResumesItsTlsSession_WithoutTheCertificate()
    {
        const string Host = "storm.pico.test"; // the process keeps its TLS sessions by the host's name
        var cancellationToken = TestContext.Current.CancellationToken;
        using var folder = new TlsFolder();
        using var authority = new TestAuthority("authority");
        using var certificate = authority.Issue(Host);
        folder.Write(certificate);
        await using var server = await TestServer.StartAsync(options => folder.Set(options.Upstream.Tls));
        var settings = new TlsSettings { CaFile = CertificateFiles.WriteChain(folder.Path, "authority.crt", authority.Certificate) };

        var (first, second) = (await CountHandshakeBytesAsync(), await CountHandshakeBytesAsync());

        Assert.InRange(second, 1, first - certificate.RawData.Length);

        async Task<long> CountHandshakeBytesAsync()
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(server.Server.UpstreamAddress, cancellationToken);
            await using var counting = new CountingStream(socket);
            await using var tls = await TlsClient.AuthenticateAsync(counting, Host, settings, cancellationToken);
            var count = counting.Received;
            // The session's ticket comes before the first answer.
            await tls.WriteAsync("GET /pico/v1/tunnel HTTP/1.1\r\nHost: a\r\n\r\n"u8.ToArray(), cancellationToken);
            await tls.ReadExactlyAsync(new byte[1], cancellationToken);
            return count;
        }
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
