using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Tls;

namespace Pico.Tests.Tunnel;

/// <summary>A tunnel that ends badly gives its blocks back.</summary>
[Collection(nameof(Alone))]
public sealed class TunnelMemoryTests
{
    /// <summary>A node ends the tunnel of a crashed agent like this.</summary>
    [Fact]
    public Task Tunnel_ThatIsClosedWhileItWaitsForAResume_LosesNoBlock() => LostBlocks.AssertNoneAsync(async cancel =>
    {
        var wire = new Wire();
        await using var pair = await ResumablePair.CreateAsync(wire);
        wire.Cut();
        await pair.ServerOwner.Lost.Reader.ReadAsync(cancel);
        await pair.Server.CloseAsync(TunnelError.Draining, "the node stops");
    });

    [Fact]
    public Task Tunnel_WhoseSendFailsWhileTheNextBatchWaits_LosesNoBlock() => LostBlocks.AssertNoneAsync(async _ =>
    {
        var (client, server) = MemoryTransport.CreatePair();
        var transport = new ObservedTransport(server);
        await using var pair = await TunnelPair.CreateAsync(transports: (client, transport), start: false);
        transport.Sending = (_, _) =>
        {
            pair.Server.AnnounceJoined();
            throw new IOException("reset");
        };
        pair.Server.Start();
        await pair.Server.Completion;
    });

    [Fact]
    public Task Hello_OnAConnectionThatHasEnded_LosesNoBlock() => LostBlocks.AssertNoneAsync(async _ =>
    {
        var wire = new Wire();
        wire.Cut();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => Handshake.SendHelloAsync(wire.Client, new TunnelHello { Id = "agent-1" }));
    });

    [Fact]
    public Task TlsRecords_ThatCannotBeSent_LoseNoBlock() => LostBlocks.AssertNoneAsync(async cancel =>
    {
        var connection = new MemoryStream();
        await using var records = new RecordStream(connection);
        await records.WriteAsync(new byte[RecordWriter.FullRecord], cancel);
        await connection.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => records.FlushAsync(cancel));
    });
}
