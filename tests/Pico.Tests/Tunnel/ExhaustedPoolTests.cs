using System.Runtime.CompilerServices;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tests.Tunnel.Sessions;
using Pico.Tunnel;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Connections;

namespace Pico.Tests.Tunnel;

/// <summary>Background work that gets no block must not leave others waiting. The pools belong to the whole process.</summary>
[Collection(nameof(Alone))]
public sealed class ExhaustedPoolTests
{
    [Fact(Timeout = 60_000)]
    public async Task Tunnel_WithoutABlockForItsGoAway_StillFailsItsStreams()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var pair = await TunnelPair.CreateAsync(time: new TestClock());
        var (stream, _) = await pair.OpenAsync(cancel);
        var reading = stream.Input.ReadAsync(cancel).AsTask();
        await Eventually.TrueAsync(() => !pair.Server.HasUndelivered);

        using (new Exhaustion(BlockPool.Large))
            await pair.Server.DisposeAsync();

        await Assert.ThrowsAsync<StreamException>(() => reading);
        await TaskFailures.ExpectOutOfMemoryAsync("closing a tunnel");
    }

    [Fact(Timeout = 60_000)]
    public async Task Tunnel_WithoutABlockForItsProbe_LosesItsConnection_AndResumes()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var pair = await ResumablePair.CreateAsync(new Wire());
        var (server, client) = await pair.OpenAsync(cancel);

        using (new Exhaustion(BlockPool.Medium))
        {
            pair.Clock.Pass(SilenceWatch.IdleProbeInterval + SharedTicks.Step);
            await pair.ClientOwner.Lost.Reader.ReadAsync(cancel);
            await pair.ServerOwner.Lost.Reader.ReadAsync(cancel);
        }

        await client.WriteAsync(new byte[3], cancel); // only the pump sends what was written without a connection
        await pair.ResumeAsync(new Wire(), cancel);
        Assert.Equal(3, (await server.Input.ReadAsync(cancel)).Buffer.Length);
    }

    [Fact(Timeout = 60_000)]
    public async Task Session_WithoutABlockForItsReplay_Ends_AndSaysWhy()
    {
        var wire = new Wire();
        await using var pair = await SessionPair.CreateAsync(wire);
        wire.Silence();
        await pair.Forwarder.WriteAsync(new byte[3]);
        wire.Cut();
        await SessionPair.WaitAsync(pair.Forwarder, static legs => legs.IsWaiting);

        using var exhaustion = new Exhaustion(BlockPool.Small);
        await pair.ResumeAsync(new Wire());

        var broken = await Assert.ThrowsAsync<StreamException>(() => SessionPair.ReadAsync(pair.Forwarder).WaitAsync(TestContext.Current.CancellationToken));
        Assert.Contains("insufficient memory", broken.Message, StringComparison.Ordinal);
    }

    /// <summary>Until it is disposed of, the pool keeps no block, and asks the runtime for larger ones than it can allocate.</summary>
    private sealed class Exhaustion : IDisposable
    {
        private readonly BlockPool _pool;
        private readonly int _blockSize;
        private readonly int _maxKept;

        public Exhaustion(BlockPool pool)
        {
            (_pool, _blockSize, _maxKept) = (pool, BlockSizeOf(pool), MaxKeptOf(pool));
            MaxKeptOf(pool) = 0;
            BlockSizeOf(pool) = int.MaxValue;
            pool.Clear();
        }

        public void Dispose()
        {
            BlockSizeOf(_pool) = _blockSize;
            MaxKeptOf(_pool) = _maxKept;
        }

        [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_blockSize")]
        private static extern ref int BlockSizeOf(BlockPool pool);

        [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_maxKept")]
        private static extern ref int MaxKeptOf(BlockPool pool);
    }
}
