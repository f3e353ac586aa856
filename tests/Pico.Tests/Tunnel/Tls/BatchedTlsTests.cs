using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Pico.Tests.Fixtures.Agent;
using Pico.Tunnel.Tls;

namespace Pico.Tests.Tunnel.Tls;

/// <summary>A tunnel's TLS on real sockets, against the framework's own.</summary>
public sealed class BatchedTlsTests
{
    private const int FullRecordOnTheLine = RecordWriter.FullRecord + 22; // with TLS 1.3's header, type and tag

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 180_000)]
    public async Task Messages_OfAnySize_ComeBackWithoutAFurtherWrite()
    {
        var random = TestSeed.CreateRandom();
        await using var pair = await Pair.ConnectAsync();
        var echo = pair.Peer.CopyToAsync(pair.Peer, Cancel);
        int[] edges = [1, 8191, 8192, 16_361, 16_362, 16_383, 16_384, 16_385, 32_768, 65_536, 131_072, 300_000];

        foreach (var size in edges.Concat(Enumerable.Range(0, 50).Select(_ => random.Next(1, 140_000))))
        {
            var (sent, received) = (new byte[size], new byte[size]);
            random.NextBytes(sent);
            await Task.WhenAll(pair.Tls.WriteAsync(sent, Cancel).AsTask(), pair.Tls.ReadExactlyAsync(received, Cancel).AsTask());
            Assert.True(sent.AsSpan().SequenceEqual(received), $"{size} bytes");
        }

        pair.Connection.Socket.Shutdown(SocketShutdown.Send);
        await echo;
    }

    [Fact(Timeout = 180_000)]
    public async Task Write_OfABatch_IsOneWriteToTheConnection()
    {
        await using var pair = await Pair.ConnectAsync();
        var batch = new byte[120 * 1024];
        var before = pair.Connection.Writes;

        await Task.WhenAll(pair.Tls.WriteAsync(batch, Cancel).AsTask(), pair.Peer.ReadExactlyAsync(new byte[batch.Length], Cancel).AsTask());

        Assert.Equal(before + 1, pair.Connection.Writes);
    }

    [Fact(Timeout = 180_000)]
    public async Task Read_OfFullRecordsBeforeTheEnd_GivesAllOfThemAtOnce_AndThenTheEnd()
    {
        await using var pair = await Pair.ConnectAsync();
        var buffer = new byte[128 * 1024];
        await pair.Peer.WriteAsync(buffer.AsMemory(0, 3 * RecordWriter.FullRecord), Cancel);
        await pair.Peer.DisposeAsync();
        await Eventually.TrueAsync(() => pair.Connection.Socket.Available >= 3 * FullRecordOnTheLine);

        Assert.Equal(3 * RecordWriter.FullRecord, await pair.Tls.ReadAsync(buffer, Cancel));
        Assert.Equal(0, await pair.Tls.ReadAsync(buffer, Cancel));
    }

    private sealed class CountingStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
    {
        public int Writes { get; private set; }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Writes++;
            return base.WriteAsync(buffer, cancellationToken);
        }
    }

    private sealed record Pair(BatchedTls Tls, CountingStream Connection, SslStream Peer) : IAsyncDisposable
    {
        public static async Task<Pair> ConnectAsync()
        {
            using var certificate = TestCertificate.Create("localhost");
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveBufferSize = 256 * 1024 };
            await socket.ConnectAsync(listener.LocalEndpoint, Cancel);
            var connection = new CountingStream(socket);
            var tls = new SslStream(new RecordStream(connection), leaveInnerStreamOpen: false, (_, shown, _, _) => certificate.Equals(shown));
            var peer = TestTls.AcceptAsync(await listener.AcceptSocketAsync(Cancel), new() { ServerCertificateContext = TestTls.Context(certificate) });
            await tls.AuthenticateAsClientAsync(new() { TargetHost = "localhost" }, Cancel);
            return new Pair(new BatchedTls(tls), connection, await peer);
        }

        public async ValueTask DisposeAsync()
        {
            await Tls.DisposeAsync();
            await Peer.DisposeAsync();
        }
    }
}
