using Microsoft.Extensions.Logging.Abstractions;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Tunnel.Connections;

/// <summary>What a relay passes on of many streams that came together.</summary>
public sealed class BurstTests
{
    private const int Streams = 8;

    private static CancellationToken Deadline => new CancellationTokenSource(TimeSpan.FromSeconds(20), PacedClock.Shared).Token;

    [Fact]
    public async Task Frames_ReceivedTogether_ArePassedOnTogether_ByTheThreadThatReadThem()
    {
        var (sends, reader) = await RelayAsync(100);

        Assert.Equal(reader, Assert.Single(sends).Thread);
    }

    /// <summary>A writer sends at most 16 KiB itself. The fourth frame exceeds that and wakes another thread, which races with the rest.</summary>
    [Fact]
    public async Task Frames_TooLargeForTheReaderToSend_ArePassedOnTogether_AtLeastUpToItsLimit()
    {
        var (sends, _) = await RelayAsync(4096);

        Assert.InRange(sends[0].Bytes / 4096, 4, Streams);
    }

    /// <summary>Relays one frame of each stream. Returns the batches that carried them, and the thread that received them.</summary>
    private static async Task<(List<(int Thread, int Bytes)> Sends, int Reader)> RelayAsync(int bytes)
    {
        var deadline = Deadline;
        var (clientEnd, serverEnd) = MemoryTransport.CreatePair();
        var observed = new ObservedTransport(serverEnd);
        await using var pair = await TunnelPair.CreateAsync(transports: (clientEnd, observed));
        var targets = new List<(TunnelStream Server, TunnelStream Client)>();
        for (var i = 0; i < Streams; i++)
            targets.Add(await pair.OpenAsync(deadline));

        // The thread that sent the last OPEN may still be at work, and would take the burst along.
        var (spare, _) = await pair.OpenAsync(deadline);
        await Eventually.TrueAsync(() => IsSentHere(observed, spare));

        var sends = new System.Collections.Concurrent.ConcurrentQueue<(int Thread, int Bytes)>();
        observed.Sending = (thread, length) => sends.Enqueue((thread, length));
        var relay = new RelayingHandler([.. targets.Select(target => target.Server)]);
        await using var received = await ReceiveAsync(relay, bytes);
        foreach (var (_, client) in targets)
            Assert.Equal(bytes, (await client.Input.ReadAtLeastAsync(bytes, deadline)).Buffer.Length);

        return ([.. sends.Where(send => send.Bytes >= bytes)], relay.Thread);
    }

    /// <summary>Writes a byte. This thread sends it only if the tunnel's sender sleeps, and leaves it asleep.</summary>
    private static bool IsSentHere(ObservedTransport transport, TunnelStream stream)
    {
        var here = Environment.CurrentManagedThreadId;
        var sentHere = false;
        transport.Sending = (thread, _) => sentHere |= thread == here;
        Assert.True(stream.WriteAsync(new byte[1]).AsTask().IsCompletedSuccessfully);
        transport.Sending = null;
        return sentHere;
    }

    /// <summary>A tunnel whose peer opens all streams and sends on each of them, all in one piece.</summary>
    private static async Task<TunnelConnection> ReceiveAsync(RelayingHandler relay, int bytes)
    {
        var frames = Enumerable.Range(0, Streams).Select(i => (uint)((2 * i) + 1)).ToList();
        byte[] script = [.. Frames.Hello("peer"), .. frames.SelectMany(id => Frames.Open(id)), .. frames.SelectMany(id => Frames.Data(id, bytes))];
        var tunnel = await TunnelConnection.AcceptAsync(
            new ScriptedTransport(script, script.Length), new TunnelHello { Id = "relay" }, _ => null, relay, TunnelOptions.Default, PacedClock.Shared,
            NullLogger.Instance, CancellationToken.None);
        tunnel.Start();
        return tunnel;
    }

    private sealed class RelayingHandler(IReadOnlyList<TunnelStream> targets) : ITunnelHandler
    {
        private int _opened;

        /// <summary>The one that handles what was received.</summary>
        public int Thread { get; private set; }

        public void OnOpen(TunnelStream stream, StreamOpen open)
        {
            Thread = Environment.CurrentManagedThreadId;
            stream.Accept();
            _ = PassOnAsync(stream, targets[_opened++]);
        }

        public void OnRegister(TunnelConnection tunnel, Registration registration) => throw new NotSupportedException();

        public void OnDeregister(TunnelConnection tunnel, uint registrationId) => throw new NotSupportedException();

        public void OnGoAway(TunnelConnection tunnel, TunnelError reason, string message) => throw new NotSupportedException();

        private static async Task PassOnAsync(TunnelStream from, TunnelStream to)
        {
            var read = await from.Input.ReadAsync();
            await to.WriteAsync(read.Buffer);
        }
    }
}
