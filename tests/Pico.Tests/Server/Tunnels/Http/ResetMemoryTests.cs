using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Buffers;

namespace Pico.Tests.Server.Tunnels.Http;

/// <summary>Counts the blocks that the whole process makes.</summary>
[Collection(nameof(Alone))]
public sealed class ResetMemoryTests
{
    /// <summary>A load balancer that restarts resets all tunnels at once.</summary>
    [Fact(Timeout = 180_000)]
    public async Task Connections_WithTls_ThatAreResetAfterTheirUpgrade_LeaveNoBlocksToTheCollector()
    {
        const int Times = 100;
        var cancel = TestContext.Current.CancellationToken;
        using var log = new RecordingLogger();
        using var folder = new TempFolder();
        using var certificate = TestCertificate.Create("pico");
        var files = certificate.WriteTo(folder);
        await using var server = await TestServer.StartAsync(o => (o.Upstream.Tls.CertificateFile, o.Upstream.Tls.KeyFile) = files, log);
        BlockPool.Large.Clear();
        BlockPool.Medium.Clear();
        var before = BlockPool.Large.Made + BlockPool.Medium.Made;

        for (var ended = 1; ended <= Times; ended++)
        {
            using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await client.ConnectAsync(server.Server.UpstreamAddress, cancel);
            await using var tls = new SslStream(new NetworkStream(client), false, (_, shown, _, _) => certificate.Equals(shown));
            await tls.AuthenticateAsClientAsync(new() { TargetHost = "pico" }, cancel);
            await tls.WriteAsync(Encoding.Latin1.GetBytes(DirectConnectionTests.Upgrade), cancel);
            using var answer = new StreamReader(tls, Encoding.Latin1);
            Assert.Equal("HTTP/1.1 101 Switching Protocols", await answer.ReadLineAsync(cancel));
            await tls.WriteAsync(WebSocketPing, cancel); // its answer shows that the tunnel reads
            while (await answer.ReadLineAsync(cancel) is { } line && !line.EndsWith("ping", StringComparison.Ordinal))
            {
            }

            client.Close(timeout: 0);
            await Eventually.TrueAsync(() => log.Messages.Count(entry => entry.Message.Contains("was not admitted", StringComparison.Ordinal)) == ended);
        }

        Assert.InRange(BlockPool.Large.Made + BlockPool.Medium.Made - before, 0, Times / 4);
    }

    /// <summary>Port scanners leave bytes that nobody reads.</summary>
    [Fact]
    public async Task Connections_ToAPortWithTls_ThatEndInAPlainRequest_LoseNoBlock()
    {
        using var folder = new TempFolder();
        using var certificate = TestCertificate.Create("pico");
        var files = certificate.WriteTo(folder);
        await using var server = await TestServer.StartAsync(o => (o.Upstream.Tls.CertificateFile, o.Upstream.Tls.KeyFile) = files);

        await LostBlocks.AssertNoneAsync(async cancel =>
        {
            using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await client.ConnectAsync(server.Server.UpstreamAddress, cancel);
            await using var stream = new NetworkStream(client);
            await stream.WriteAsync("GET / HT"u8.ToArray(), cancel);
            client.Shutdown(SocketShutdown.Send);
            await stream.CopyToAsync(Stream.Null, cancel);
        });
    }

    private static byte[] WebSocketPing => [0x89, 0x85, 0, 0, 0, 0, .. "ping\n"u8];
}
