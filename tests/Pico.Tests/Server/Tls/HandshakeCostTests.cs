using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Tls;

/// <summary>The work that a node saves in a storm of agents' handshakes.</summary>
public sealed class HandshakeCostTests : IDisposable
{
    private const string Host = "storm.pico.test";

    private readonly TlsFolder _folder = new();
    private readonly TestAuthority _authority = new("authority");
    private readonly X509Certificate2 _certificate;

    public HandshakeCostTests() => _folder.Write(_certificate = _authority.Issue(Host));

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _certificate.Dispose();
        _authority.Dispose();
        _folder.Dispose();
    }

    [Theory(Timeout = 60_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Client_ThatHasLeftBeforeItsTurn_GetsNoHandshake(bool hasLeft)
    {
        const int TcpLevel = 6, Cork = 3;
        await using var server = await TestServer.StartAsync(options => _folder.Set(options.Upstream.Tls));
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(server.Server.UpstreamAddress, Cancel);
        var hello = await MakeHelloAsync();

        // The cork makes the hello and the end arrive in one segment.
        client.SetRawSocketOption(TcpLevel, Cork, BitConverter.GetBytes(hasLeft ? 1 : 0));
        client.Send(hello);
        if (hasLeft)
            client.Shutdown(SocketShutdown.Send);

        Assert.Equal(hasLeft ? 0 : 1, await client.ReceiveAsync(new byte[1], Cancel));
    }

    private static async Task<byte[]> MakeHelloAsync()
    {
        using var sent = new MemoryStream();
        await using var tls = new SslStream(sent);
        await Assert.ThrowsAsync<IOException>(() => tls.AuthenticateAsClientAsync("left.pico.test"));
        return sent.ToArray();
    }
}
