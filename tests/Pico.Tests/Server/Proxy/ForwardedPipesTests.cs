using System.Buffers;
using Pico.Server.Limits;
using Pico.Server.Proxy.Connections;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Tests.Server.Proxy;

/// <summary>The pipes of an HTTP connection through <c>forward</c> hold no more than its reservation counts on.</summary>
public sealed class ForwardedPipesTests
{
    [Fact]
    public async Task Response_ThatTheTunnelDoesNotTake_WaitsAfterOneReadAhead()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (stream, _) = await pair.OpenAsync(TestContext.Current.CancellationToken);
        using var closed = new CancellationTokenSource();
        await using var connection = new StreamConnection(stream, closed);
        var output = connection.Transport.Output;
        output.Write(new byte[ProxyLimits.ReadAhead]);

        var flushing = output.FlushAsync(TestContext.Current.CancellationToken);

        Assert.False(flushing.IsCompleted);
        output.CancelPendingFlush();
        await flushing;
        await output.CompleteAsync();
    }

    [Fact]
    public async Task Request_WhileMemoryIsShort_IsCopiedInSmallPieces()
    {
        const int Piece = 1024;
        await using var pair = await TunnelPair.CreateAsync();
        var (stream, client) = await pair.OpenAsync(TestContext.Current.CancellationToken);
        await client.WriteAsync(new byte[8 * Piece], TestContext.Current.CancellationToken);
        await Eventually.TrueAsync(() => stream.CountReceived() == 8 * Piece);
        using var closed = new CancellationTokenSource();
        var pipes = new PipedStream(stream, MemoryPool<byte>.Shared, closed, static failure => failure, capacity: Piece) { LimitPiece = static _ => Piece };

        var running = pipes.RunAsync(static _ => { }, static _ => { });
        var read = await pipes.Input.ReadAsync(TestContext.Current.CancellationToken);

        Assert.Equal(Piece, read.Buffer.Length);
        stream.Abort(StreamError.Cancelled);
        await pipes.CompleteAsync();
        await running;
    }
}
