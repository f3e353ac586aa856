using System.IO.Pipelines;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Server.Tls;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Agent.Net;

/// <summary>Where and how often certificates are parsed and checked.</summary>
public sealed class CertificateWorkTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly TestAuthority _authority = new("authority");

    [Fact]
    public async Task Server_WhoseBytesComeOnASocketThread_IsCheckedOnThePool()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        using var certificate = _authority.Issue("pool.test");
        var options = new SslServerAuthenticationOptions { ServerCertificateContext = TestTls.Context(certificate) };
        using var service = new TestService();
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync("127.0.0.1", service.Port, cancellationToken);
        var accepting = TestTls.AcceptAsync(await service.Connections.Reader.ReadAsync(cancellationToken), options);
        bool? isOnPool = null;

        await using var near = await TlsClient.AuthenticateAsync(
            new ReadOnOwnThread(socket), "pool.test", new() { CaFile = WriteCaFile(_authority) }, TlsAdvice.Server, cancellationToken,
            onTrusted: _ => isOnPool = Thread.CurrentThread.IsThreadPoolThread);

        await using var far = await accepting;
        Assert.True(isOnPool);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Client_WhoseBytesComeOnASocketThread_IsReadOnThePool_UntilItsHandshakeIsOver(bool isOver)
    {
        var pipe = new Pipe(new(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
        var reader = new HandshakeReader(pipe.Reader) { IsOver = isOver };

        var isOnPool = ReadAsync();
        new Thread(pipe.Reader.CancelPendingRead).Start();

        Assert.Equal(!isOver, await isOnPool);

        async Task<bool> ReadAsync()
        {
            await reader.ReadAsync().ConfigureAwait(false);
            return Thread.CurrentThread.IsThreadPoolThread;
        }
    }

    [Fact]
    public void Files_AreParsedAgain_OnlyWhenTheirBytesChange()
    {
        using var other = new TestAuthority("other");
        var first = Read(_authority, out var settings);

        Assert.Equal(first, Parsed(settings), (a, b) => ReferenceEquals(a.Authority, b.Authority) && ReferenceEquals(a.Own, b.Own));
        var second = Read(other, out _);
        Assert.Equal(("CN=other", "CN=other"), (second.Authority.Subject, second.Own.TargetCertificate.Issuer));
    }

    public void Dispose()
    {
        _authority.Dispose();
        _folder.Dispose();
    }

    private static (X509Certificate2 Authority, SslStreamCertificateContext Own) Parsed(TlsSettings settings)
    {
        var options = TlsClient.Options("pico.test", settings);
        return (options.CertificateChainPolicy!.CustomTrustStore[0], options.ClientCertificateContext!);
    }

    private (X509Certificate2 Authority, SslStreamCertificateContext Own) Read(TestAuthority authority, out TlsSettings settings)
    {
        using var own = authority.Issue("client");
        settings = new()
        {
            CaFile = WriteCaFile(authority),
            CertificateFile = CertificateFiles.WriteChain(_folder.Path, "own.crt", own),
            KeyFile = CertificateFiles.WriteKey(_folder.Path, "own.key", own),
        };
        return Parsed(settings);
    }

    private string WriteCaFile(TestAuthority authority) => CertificateFiles.WriteChain(_folder.Path, "ca.crt", authority.Certificate);

    /// <summary>Ends each read on a thread outside the pool, as the programs' sockets do.</summary>
    private sealed class ReadOnOwnThread(Socket socket) : NetworkStream(socket)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var read = new TaskCompletionSource<int>();
            new Thread(() => read.SetResult(Read(buffer.Span))) { IsBackground = true }.Start();
            return new(read.Task);
        }
    }
}
