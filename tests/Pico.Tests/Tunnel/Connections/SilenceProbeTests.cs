using Microsoft.Extensions.Logging.Abstractions;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Resuming;

namespace Pico.Tests.Tunnel.Connections;

/// <summary>What it costs to watch many tunnels for silence.</summary>
public sealed class SilenceProbeTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Probe_OfATunnelThatCanResume_IsAnsweredAtOnce_AndLeavesNothingToAcknowledge()
    {
        var (wire, clock, budget) = (new Wire(), new TestClock(), new ReplayBudget(0));
        await using var agent = new ResumableTransport(wire.Client, budget, clock);
        await using var node = new ResumableTransport(wire.Server, budget, clock);

        node.Probe();

        // A side answers before it reads on.
        foreach (var side in new[] { agent, node })
        {
            var receiver = new FrameReceiver(side, keepsBlock: true);
            while (!side.TakeSignOfLife())
            {
                Assert.True(receiver.EndRead(await receiver.BeginRead().AsTask().WaitAsync(Patience, PacedClock.Shared)));
                Assert.False(receiver.TryUnwrap());
            }

            Assert.False(receiver.BeginRead().AsTask().IsCompleted);
        }

        Assert.Equal((0L, 0L, 0L), (agent.Received, node.Received, budget.Held));
        Assert.Empty(clock.Timers);
    }

    [Fact(Timeout = 180_000)]
    public async Task Agent_ThatHasHeardItsNode_ProbesOnlyAfterAWholeSecondOfSilence()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var pair = await ResumablePair.CreateAsync(new Wire());
        var (server, client) = await pair.OpenAsync(cancel);
        Assert.Equal(TimeSpan.FromSeconds(1), await pair.Clock.WhenTimerAsync(typeof(SilenceWatch)));
        pair.Clock.Advance(TimeSpan.FromMilliseconds(300));
        await server.WriteAsync(new byte[1000], cancel);
        await client.Input.ReadAtLeastAsync(1000, cancel);

        pair.Clock.Advance(TimeSpan.FromMilliseconds(700));

        Assert.Equal(TimeSpan.FromMilliseconds(300), await pair.Clock.ElapseAsync(typeof(SilenceWatch)));
        await Eventually.TrueAsync(() => pair.Options.ReplayBudget.Held == 0); // the probe and its answer acknowledge everything
    }

    [Fact(Timeout = 180_000)]
    public async Task Receiver_OfDataForAStreamThatItHasReset_StillGivesSignsOfLife()
    {
        var (cancel, clock, owner) = (TestContext.Current.CancellationToken, new TestClock(), new ResumablePair.Owner());
        var (peer, near) = MemoryTransport.CreatePair();
        var answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var observed = new ObservedTransport(near) { Sending = (thread, length) => _ = length == RecordHeader.Size && answered.TrySetResult() };
        await using var far = peer;
        var options = TunnelOptions.Default with { ResumeTable = new ResumeTable(ResumablePair.Timeout, maxWaiting: 1) };
        await Handshake.SendHelloAsync(peer, new TunnelHello { Id = "agent-1", CanResume = true });
        await using var node = await TunnelConnection.AcceptAsync(
            observed, new TunnelHello { Id = "node-1" }, static _ => null, owner, options, clock, NullLogger.Instance, cancel);
        node.Start();
        var position = 0u;
        await SendAsync(Frames.Open(1));
        (await owner.Opened.Reader.ReadAsync(cancel)).Abort(StreamError.Cancelled);

        // The peer's probes would wait behind this data.
        for (var sent = 100; sent <= 1000; sent += 100)
        {
            await SendAsync(Frames.Data(1, 100));
            await Eventually.TrueAsync(() => node.Bytes.Received == sent);
            clock.Advance(TimeSpan.FromMilliseconds(500));
        }

        await answered.Task.WaitAsync(cancel);

        async Task SendAsync(byte[] frame)
        {
            await peer.SendAsync(Frames.Record(frame, position));
            position += (uint)frame.Length;
        }
    }

    [Theory]
    [InlineData(0, 150, 150)]
    [InlineData(1, 150, 199)]
    [InlineData(49, 150, 151)]
    [InlineData(0, 375, 400)]
    [InlineData(3, 375, 397)]
    [InlineData(48, 375, 402)]
    public void Timers_SetAtDifferentTimes_FireAtTheSameMoments_AndNeverEarly(int now, int delay, int expected)
    {
        var clock = new TestClock();
        clock.Advance(TimeSpan.FromMilliseconds(now));

        Assert.Equal(TimeSpan.FromMilliseconds(expected), SharedTicks.After(TimeSpan.FromMilliseconds(delay), clock));
    }
}
