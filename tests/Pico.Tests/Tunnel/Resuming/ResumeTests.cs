using System.Buffers;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Resuming;

namespace Pico.Tests.Tunnel.Resuming;

/// <summary>How long a tunnel waits for a connection, who may bring one, and what it keeps meanwhile.</summary>
public sealed class ResumeTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 180_000)]
    public async Task Stream_WrittenWithoutAConnection_ArrivesAfterTheResume()
    {
        var wire = new Wire();
        await using var pair = await ResumablePair.CreateAsync(wire);
        var (server, client) = await pair.OpenAsync(Cancel);
        wire.Cut();
        await pair.ServerOwner.Lost.Reader.ReadAsync(Cancel);
        Assert.True(pair.Server is { IsResuming: true, IsSilent: true, IsOpen: true, LineTrouble: "is down" });
        Assert.Equal(1, pair.Table.Waiting);

        await server.WriteAsync("meanwhile"u8.ToArray(), Cancel);
        await pair.ResumeAsync(new Wire(), Cancel);

        Assert.Equal("meanwhile", await ReadAsync(client, 9));
        await Eventually.TrueAsync(() => pair.Table.Resumes == 1);
        Assert.Equal((0, 1L, false, 1), (pair.Table.Waiting, pair.Table.Breaks, pair.Server.IsSilent, pair.Server.Line.Resumes));
    }

    [Fact(Timeout = 180_000)]
    public async Task Tunnel_WhoseConnectionIsClosed_EndsAfterFiveSeconds_AndSaysWhatWasNeverSent()
    {
        var wire = new Wire();
        await using var pair = await ResumablePair.CreateAsync(wire);
        var (server, _) = await pair.OpenAsync(Cancel);
        await server.WriteAsync(new byte[10], Cancel);
        wire.Cut();
        Assert.Equal(TimeSpan.FromSeconds(5), await pair.ServerOwner.Lost.Reader.ReadAsync(Cancel));
        await server.WriteAsync(new byte[20], Cancel);

        pair.Clock.Advance(TimeSpan.FromSeconds(4.9));
        Assert.True(pair.Server.IsResuming);
        pair.Clock.Advance(TimeSpan.FromSeconds(0.1));

        Assert.Contains("not resumed within 5 s", (await pair.Server.Completion.WaitAsync(Cancel)).Message, StringComparison.Ordinal);
        Assert.Equal((StreamError.TunnelLost, 10L), (server.Error, server.Delivered));
        var refusal = await Assert.ThrowsAsync<TunnelException>(() => pair.ResumeAsync(new Wire(), Cancel));
        Assert.Equal(TunnelError.UnknownTunnel, refusal.Error);
    }

    [Fact(Timeout = 180_000)]
    public async Task Tunnel_WhoseSenderWaitsForAConnection_SaysThatItWasNotResumed()
    {
        // The end of the wait wakes sender and reader, in either order.
        for (var round = 0; round < 20; round++)
        {
            var wire = new Wire();
            await using var pair = await ResumablePair.CreateAsync(wire);
            TunnelStream[] streams = [(await pair.OpenAsync(Cancel)).Server, (await pair.OpenAsync(Cancel)).Server];
            wire.Cut();
            var wait = await pair.ServerOwner.Lost.Reader.ReadAsync(Cancel);
            foreach (var stream in streams)
                await stream.WriteAsync(new byte[12 * 1024], Cancel);

            pair.Clock.Advance(wait);

            Assert.Contains("not resumed within 5 s", (await pair.Server.Completion.WaitAsync(Cancel)).Message, StringComparison.Ordinal);
        }
    }

    [Theory(Timeout = 180_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Tunnel_WhoseConnectionWasSilent_IsKeptForTheLongTime(bool isClosedAfterThePing)
    {
        var wire = new Wire();
        await using var pair = await ResumablePair.CreateAsync(wire);
        await Eventually.TrueAsync(() => pair.Server.RoundTripTime > TimeSpan.Zero && pair.Client.RoundTripTime > TimeSpan.Zero);
        wire.Silence();
        pair.Clock.Advance(TimeSpan.FromSeconds(10));
        pair.Clock.Advance(TimeSpan.FromSeconds(3));
        if (isClosedAfterThePing)
        {
            wire.Cut();
        }
        else
        {
            pair.Clock.Pass(TimeSpan.FromSeconds(13));
        }

        Assert.Equal(ResumablePair.Timeout, await pair.ServerOwner.Lost.Reader.ReadAsync(Cancel));
        await pair.ClientOwner.Lost.Reader.ReadAsync(Cancel);
        pair.Clock.Advance(ResumablePair.Timeout - TimeSpan.FromSeconds(1));
        await pair.ResumeAsync(new Wire(), Cancel);

        var (server, client) = await pair.OpenAsync(Cancel);
        await client.WriteAsync("back"u8.ToArray(), Cancel);
        Assert.Equal("back", await ReadAsync(server, 4));
    }

    [Fact(Timeout = 180_000)]
    public async Task Agent_WithAStream_NoticesSilenceWithinFourSeconds()
    {
        var wire = new Wire();
        await using var pair = await ResumablePair.CreateAsync(wire);
        await pair.OpenAsync(Cancel);
        await Eventually.TrueAsync(() => pair.Client.RoundTripTime > TimeSpan.Zero); // nothing is on its way to the agent
        wire.Silence();

        for (var second = 0; second < 3; second++)
            Assert.Equal(TimeSpan.FromSeconds(1), await pair.Clock.ElapseAsync(typeof(SilenceWatch)));

        await pair.ClientOwner.Silent.Task.WaitAsync(Cancel);
        Assert.True(pair.Client is { IsSilent: true, IsResuming: false });
        wire.Cut();
    }

    [Theory(Timeout = 180_000)]
    [InlineData("secret")]
    [InlineData("number")]
    public async Task Resume_WithAWrongTicket_IsRefused_AndLeavesTheTunnelAlone(string wrong)
    {
        await using var pair = await ResumablePair.CreateAsync(new Wire());

        var refusal = await Assert.ThrowsAsync<TunnelException>(() => pair.ResumeAsync(
            new Wire(), Cancel, asked => wrong == "secret" ? asked with { Secret = asked.Secret ^ (UInt128.One << 100) } : asked with { Tunnel = 99 }));

        Assert.Equal((TunnelError.UnknownTunnel, "The tunnel no longer exists on the server."), (refusal.Error, refusal.Message));
        await pair.OpenAsync(Cancel);
        Assert.Equal(0, pair.Server.Line.Resumes);
        Assert.DoesNotContain(pair.Client.Remote.Resumption!.Secret.ToString(null, null), pair.Client.Remote.ToString(), StringComparison.Ordinal);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(1_000_000)]
    [InlineData(20)]
    public async Task Resume_WithACountThatDoesNotFit_EndsTheTunnel(int tooMany)
    {
        var wire = new Wire();
        await using var pair = await ResumablePair.CreateAsync(wire);
        var (server, client) = await pair.OpenAsync(Cancel);
        await Eventually.TrueAsync(() => pair.Server.RoundTripTime > TimeSpan.Zero && pair.Client.RoundTripTime > TimeSpan.Zero);
        wire.Cut();
        await pair.ServerOwner.Lost.Reader.ReadAsync(Cancel);
        await pair.ClientOwner.Lost.Reader.ReadAsync(Cancel);
        await server.WriteAsync(new byte[100], Cancel);

        await pair.ResumeAsync(new Wire(), Cancel, asked => asked with { Received = asked.Received + tooMany })
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        var end = await await Task.WhenAny(pair.Server.Completion, pair.Client.Completion).WaitAsync(Cancel);
        Assert.Equal(TunnelError.ProtocolError, end.Error);
        Assert.Equal((0L, 0L), pair.Client.Bytes);
        await client.DisposeAsync();
    }

    [Fact(Timeout = 180_000)]
    public async Task Reader_WhoseNextConnectionFailsBeforeItLooks_StillSeesThatBreak()
    {
        var (first, second) = (new Wire(), new Wire());
        await using var transport = new ResumableTransport(first.Client, new ReplayBudget(0), new TestClock());
        Assert.True(transport.LeaveConnection());
        second.Cut();

        Assert.True(transport.TryAttach(second.Client, peerReceived: 0));
        await Eventually.TrueAsync(() => transport.IsDetached); // its first acknowledgement has failed

        Assert.True(await transport.TakeConnectionAsync().WaitAsync(TimeSpan.FromSeconds(30), PacedClock.Shared, Cancel));
        Assert.Equal(0, await transport.ReceiveAsync(new byte[1]));
        Assert.True(transport.LeaveConnection());
    }

    [Fact(Timeout = 180_000)]
    public async Task Opens_ThatAreGivenUpDuringABreak_NeverReachTheAgent()
    {
        var wire = new Wire();
        await using var pair = await ResumablePair.CreateAsync(wire);
        wire.Cut();
        await pair.ServerOwner.Lost.Reader.ReadAsync(Cancel);
        using var giveUp = new CancellationTokenSource();
        var abandoned = Task.WhenAll(Enumerable.Range(0, 100).Select(_ => pair.Server.OpenAsync(TunnelPair.Tcp, giveUp.Token).AsTask()));
        var patient = pair.OpenAsync(Cancel);
        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => abandoned);

        await pair.ResumeAsync(new Wire(), Cancel);

        var (server, client) = await patient;
        Assert.Equal((2u, 2u), (server.Id, client.Id));
    }

    [Fact(Timeout = 180_000)]
    public async Task Tunnel_WhoseLastStreamEndsDuringABreak_IsIdleOnlyWhenThePeerHasThatEnd()
    {
        var wire = new Wire();
        await using var pair = await ResumablePair.CreateAsync(wire);
        var (server, client) = await pair.OpenAsync(Cancel);
        server.CompleteOutput();
        Assert.True((await client.Input.ReadAsync(Cancel)).IsCompleted);
        wire.Silence();
        await client.WriteAsync("the tail"u8.ToArray(), Cancel);
        client.CompleteOutput();

        var idle = pair.Client.WhenIdleAsync(Cancel);

        Assert.Equal((0, false), (pair.Client.StreamCount, idle.IsCompleted));
        await pair.ResumeAsync(new Wire(), Cancel);
        await idle;
        await pair.Client.DisposeAsync();
        Assert.Equal("the tail", await ReadAsync(server, 8));
    }

    [Fact(Timeout = 180_000)]
    public async Task Tunnel_ThatTheAgentCloses_EndsAtTheNodeWithoutAWait()
    {
        await using var pair = await ResumablePair.CreateAsync(new Wire());

        await pair.Client.CloseAsync(TunnelError.None, "the agent stops");

        Assert.Equal(new TunnelEnd(TunnelError.None, "the agent stops"), await pair.Server.Completion.WaitAsync(Cancel));
        Assert.Equal(0, pair.Table.Breaks);
    }

    [Fact(Timeout = 180_000)]
    public async Task Tunnel_ThatIsClosedWithoutAConnection_EndsAtOnce_AndIsNotResumed()
    {
        var wire = new Wire();
        await using var pair = await ResumablePair.CreateAsync(wire);
        var (server, _) = await pair.OpenAsync(Cancel);
        wire.Cut();
        await pair.ServerOwner.Lost.Reader.ReadAsync(Cancel);

        await pair.Server.CloseAsync(TunnelError.Unauthorized, "withdrawn");

        Assert.Equal((StreamError.TunnelLost, 0), (server.Error, pair.Table.Waiting));
        Assert.Equal(TunnelError.UnknownTunnel, (await Assert.ThrowsAsync<TunnelException>(() => pair.ResumeAsync(new Wire(), Cancel))).Error);
    }

    [Fact(Timeout = 180_000)]
    public async Task Tunnels_BeyondThoseThatMayWait_EndWithTheirConnection()
    {
        var table = new ResumeTable(ResumablePair.Timeout, maxWaiting: 1);
        var (firstWire, secondWire) = (new Wire(), new Wire());
        await using var first = await ResumablePair.CreateAsync(firstWire, table);
        await using var second = await ResumablePair.CreateAsync(secondWire, table);
        firstWire.Cut();
        await first.ServerOwner.Lost.Reader.ReadAsync(Cancel);

        secondWire.Cut();

        Assert.Contains("too many tunnels are waiting", (await second.Server.Completion.WaitAsync(Cancel)).Message, StringComparison.Ordinal);
        Assert.True(first.Server.IsResuming);
    }

    [Fact(Timeout = 180_000)]
    public async Task Sender_WhosePeerAcknowledgesNothing_WaitsAtTheBound()
    {
        var wire = new Wire();
        await using var pair = await ResumablePair.CreateAsync(wire, budget: 0);
        var (server, client) = await pair.OpenAsync(Cancel);
        var streams = new List<TunnelStream> { server };
        for (var i = 0; i < 7; i++)
            streams.Add((await pair.OpenAsync(Cancel)).Server);
        wire.Silence();

        var writes = Task.WhenAll(streams.Select(stream => stream.WriteAsync(new byte[200_000], Cancel).AsTask()));
        await Eventually.TrueAsync(() => pair.Options.ReplayBudget.Held >= 64 * 1024);

        Assert.False(writes.IsCompleted);
        Assert.InRange(pair.Options.ReplayBudget.Held, 0, (64 + 128 + 36) * 1024);
        await pair.ResumeAsync(new Wire(), Cancel);
        await writes.WaitAsync(Cancel);
        Assert.Equal(200_000, (await ReadAsync(client, 200_000)).Length);
    }

    [Fact(Timeout = 180_000)]
    public async Task Connection_WhosePeerIsHeardButAcknowledgesNothing_IsGivenUp()
    {
        var (clock, owner) = (new TestClock(), new ResumablePair.Owner());
        var (peer, near) = MemoryTransport.CreatePair();
        await using var far = peer;
        var options = TunnelOptions.Default with { ResumeTable = new ResumeTable(ResumablePair.Timeout, maxWaiting: 1) };
        await Handshake.SendHelloAsync(peer, new TunnelHello { Id = "agent-1", CanResume = true });
        await using var node = await TunnelConnection.AcceptAsync(
            near, new TunnelHello { Id = "node-1" }, static _ => null, owner, options, clock, NullLogger.Instance, Cancel);
        node.Start();

        var position = 0u;
        await using var stream = await OpenAsync(1);
        await stream.WriteAsync(new byte[100_000], Cancel);
        for (var read = 0; read < 100_000;)
            read += await peer.ReceiveAsync(new byte[100_000]);

        // The node looks every 10 s. Only this thread moves the clock, and the node is at rest each time.
        for (var step = 1u; step <= 8; step++)
        {
            Assert.False(node.IsResuming);
            await OpenAsync((2 * step) + 1);
            clock.Advance(TimeSpan.FromSeconds(5));
        }

        Assert.Equal(ResumablePair.Timeout, await owner.Lost.Reader.ReadAsync(Cancel));

        async Task<TunnelStream> OpenAsync(uint id)
        {
            var open = Frames.Open(id, window: 1_000_000);
            await peer.SendAsync(Frames.Record(open, position));
            position += (uint)open.Length;
            return await owner.Opened.Reader.ReadAsync(Cancel);
        }
    }

    [Fact(Timeout = 180_000)]
    public async Task Receiver_ThatSkipsMoreThanABlockInsideAFrame_ReadsOn()
    {
        const int Sent = 300_003;
        var bytes = Enumerable.Range(0, Sent + 5).Select(i => (byte)i).ToArray();
        byte[] script = [.. Record(Sent), .. Record(Sent + 5)];
        await using var transport = new ResumableTransport(new ScriptedTransport(script, piece: 10_000), new ReplayBudget(0), new TestClock());
        var receiver = new FrameReceiver(transport, keepsBlock: true);

        while (transport.Received < Sent + 5)
        {
            receiver.Consume(Math.Max(0, receiver.Unread.Length - 3)); // the beginning of a header stays
            Assert.True(await receiver.ReceiveAsync());
        }

        Assert.Equal(bytes[^8..], receiver.Unread.ToArray());

        byte[] Record(int length)
        {
            byte[] record = [.. new byte[RecordHeader.Size], .. bytes[..length]];
            new RecordHeader(0, length, Position: 0, Received: 0).Write(record);
            return record;
        }
    }

    [Fact]
    public void Budget_OfWhichManyTunnelsHoldAllThatTheyMay_LeavesOthersEnoughForAUsualLine()
    {
        const int Batch = 128 * 1024;
        var budget = new ReplayBudget(256 * 1024 * 1024);

        for (var tunnels = 0; tunnels < 64; tunnels++)
        {
            for (var held = 0; held < budget.ShareOf(waitingStreams: 1); held += Batch)
                budget.Add(Batch);
        }

        Assert.Equal(1024 * 1024, budget.ShareOf(waitingStreams: 1));
    }

    [Fact(Timeout = 180_000)]
    public async Task Tunnel_AtRest_HoldsNothingForAResume()
    {
        await using var pair = await ResumablePair.CreateAsync(new Wire());
        await Task.WhenAll(Enumerable.Range(1, 100).Select(id =>
            pair.Client.RegisterAsync(new Registration { Id = (uint)id, EndpointId = $"web-{id}", Protocol = EndpointProtocol.Http }, Cancel)));
        await Eventually.TrueAsync(() => pair.Server.RoundTripTime > TimeSpan.Zero && pair.Client.RoundTripTime > TimeSpan.Zero);

        pair.Clock.Advance(SilenceWatch.IdleProbeInterval); // the agent's probe and its answer acknowledge everything

        await Eventually.TrueAsync(() => pair.Options.ReplayBudget.Held == 0);
    }

    [Fact(Timeout = 180_000)]
    public async Task Sender_WhoseRoomOtherTunnelsHaveTaken_AsksForAnAcknowledgement()
    {
        const int Budget = 16 * 1024 * 1024;
        await using var pair = await ResumablePair.CreateAsync(new Wire(), budget: Budget);
        var (server, client) = await pair.OpenAsync(Cancel);
        await Eventually.TrueAsync(() => pair.Server.RoundTripTime > TimeSpan.Zero && pair.Client.RoundTripTime > TimeSpan.Zero);
        await server.WriteAsync(new byte[20_000], Cancel); // too little for a WINDOW, but it keeps a large block
        await ReadAsync(client, 20_000);

        pair.Options.ReplayBudget.Add(Budget);
        await server.WriteAsync("more"u8.ToArray(), Cancel);

        Assert.Equal("more", await ReadAsync(client, 4));
    }

    [Fact(Timeout = 180_000)]
    public async Task Tunnel_OfANodeWithResumingOff_EndsWithItsConnection()
    {
        var wire = new Wire();
        await using var pair = await ResumablePair.CreateAsync(wire, new ResumeTable(TimeSpan.Zero, maxWaiting: 10));

        wire.Cut();

        Assert.Equal(TunnelError.TransportLost, (await pair.Server.Completion.WaitAsync(Cancel)).Error);
        Assert.Equal(TunnelError.TransportLost, (await pair.Client.Completion.WaitAsync(Cancel)).Error);
    }

    [Fact(Timeout = 180_000)]
    public async Task Resume_ThatIsAnsweredWithAnotherTunnel_CanBeTriedAgain()
    {
        await using var pair = await ResumablePair.CreateAsync(new Wire());
        var wire = new Wire();
        var resuming = pair.Client.ResumeAsync(wire.Client, new TunnelHello { Id = "agent-1" }, Cancel);
        await using var other = await TunnelConnection.AcceptAsync(
            wire.Server, new TunnelHello { Id = "other" }, _ => null, new TestHandler(), TunnelOptions.Default, pair.Clock, NullLogger.Instance, Cancel);
        other.Start();

        Assert.Equal(TunnelError.ProtocolError, (await Assert.ThrowsAsync<TunnelException>(() => resuming)).Error);
        await other.Completion.WaitAsync(Cancel);
        await pair.ResumeAsync(new Wire(), Cancel);
        await pair.OpenAsync(Cancel);
    }

    private static async Task<string> ReadAsync(TunnelStream stream, int length)
    {
        var result = await stream.Input.ReadAtLeastAsync(length, Cancel);
        var text = Encoding.Latin1.GetString(result.Buffer.ToArray());
        stream.Input.AdvanceTo(result.Buffer.End);
        return text;
    }
}
