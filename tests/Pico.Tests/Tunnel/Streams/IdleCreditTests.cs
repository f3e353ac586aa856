using Microsoft.Extensions.Logging.Abstractions;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Tests.Tunnel.Streams;

/// <summary>Idle streams give back what their windows have grown by.</summary>
public sealed class IdleCreditTests
{
    private const int MiB = 1024 * 1024;
    private const int First = 64 * 1024;

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(500);
    private static readonly TunnelOptions Options = TunnelOptions.Default with { InitialWindow = First, ModestWindow = MiB, ReceiveBudget = 20 * MiB };

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true, 0.9, 1.2)]
    [InlineData(false, 10, 100)]
    public void Transfer_Beside30IdleStreamsAt150Milliseconds_IsAsQuickAsTheFirst_OnlyIfTheyReturnCredit(bool returns, double least, double most)
    {
        var line = new LongLine(returns);

        var times = Enumerable.Range(0, 31).Select(_ => line.Transfer(10_000_000)).ToList();

        Assert.InRange(times[0], 1600, 2800); // the line takes 1.6 s, and TCP's slow start makes 2.8 s of it
        Assert.InRange(times.Max() / (double)times[0], least, most);
    }

    [Theory]
    [InlineData(0, false, MiB - First)]
    [InlineData(First - 1, false, MiB - First)]
    [InlineData(First, false, null)]
    [InlineData(0, true, null)]
    public void Poll_OfAStream_ReturnsCreditIfItsFirstWindowWouldHaveDone(int written, bool isWriting, int? returned)
    {
        var credit = new IdleCredit(First);
        Assert.False(credit.BeginWatch(First));
        Assert.True(credit.BeginWatch(MiB));
        Assert.Null(credit.Poll(5, isWriting: false, MiB));

        Assert.Equal(returned, credit.Poll(5 + written, isWriting, MiB));
    }

    [Theory(Timeout = 180_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Stream_ThatHasGoneIdle_HoldsItsFirstWindow_AndWorksAgain(bool isFromNode)
    {
        var clock = new TestClock();
        var ample = Options with { ReceiveBudget = 64 * MiB }; // one window cannot make it short
        await using var pair = await TunnelPair.CreateAsync(ample, clock);
        var (server, client) = await pair.OpenAsync(Cancel);
        var (from, to) = isFromNode ? (server, client) : (client, server);

        for (var round = 0; round < 2; round++)
        {
            await PassAsync(from, to, 8 * MiB);
            await pair.Client.RegisterAsync(new Registration { Id = (uint)round + 1, EndpointId = "a", Protocol = EndpointProtocol.Tcp }, Cancel);
            Assert.InRange(to.ReceiveWindowSize, MiB, 16 * MiB);

            clock.Advance(Poll);
            clock.Advance(Poll);

            await Eventually.TrueAsync(() => to.Tunnel.FreeWindow == ample.ReceiveBudget - (First - ample.MinWindow));
        }
    }

    [Fact(Timeout = 180_000)]
    public async Task Stream_ThatIsHalfClosed_HoldsNoWindow()
    {
        await using var pair = await TunnelPair.CreateAsync(Options, new TestClock());
        var (from, to) = await pair.OpenAsync(Cancel);
        await PassAsync(from, to, 8 * MiB);

        from.CompleteOutput();

        await Eventually.TrueAsync(() => to.Tunnel.FreeWindow == Options.ReceiveBudget);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(First - 10, 10, StreamError.TunnelLost)]
    [InlineData(First - 10, 11, StreamError.FlowControl)]
    [InlineData(First + 1, 0, StreamError.FlowControl)]
    public async Task Credit_ThatWasReturned_CannotBeUsed_AndNoMoreCanBeReturnedThanWasGranted(uint returned, int sent, StreamError end)
    {
        byte[] script = [.. Frames.Hello("peer"), .. Frames.Open(1), .. Frames.Number(FrameType.Return, 1, returned), .. Frames.Data(1, sent)];
        var handler = new TestHandler();
        await using var tunnel = await TunnelConnection.AcceptAsync(
            new ScriptedTransport(script, script.Length), new TunnelHello { Id = "self" }, _ => null, handler, Options, new TestClock(),
            NullLogger.Instance, Cancel);

        tunnel.Start();

        await tunnel.Completion.WaitAsync(Cancel);
        var (stream, _) = await handler.Opened.Reader.ReadAsync(Cancel);
        Assert.Equal((end, Options.ReceiveBudget), (stream.Error, tunnel.FreeWindow));
    }

    private static async Task PassAsync(TunnelStream from, TunnelStream to, int bytes)
    {
        var writing = from.WriteAsync(new byte[bytes], Cancel);
        for (long left = bytes; left > 0;)
        {
            var result = await to.Input.ReadAsync(Cancel);
            left -= result.Buffer.Length;
            to.Input.AdvanceTo(result.Buffer.End);
        }

        await writing;
    }

    /// <summary>The product's rules for windows on a line of 50 Mbit/s and 150 ms. A tick is a millisecond.</summary>
    private sealed class LongLine(bool returns)
    {
        private const int OneWay = 75;
        private const int PerTick = 6250;

        private readonly ReceiveBudget _budget = new(Options.ReceiveBudget);
        private readonly PriorityQueue<Action, long> _underWay = new();
        private readonly List<Flow> _watched = [];
        private long _now = 1000;

        /// <summary>Sends on a new stream, which stays open. Gives the time until all has arrived.</summary>
        public long Transfer(int bytes)
        {
            var (flow, began) = (new Flow(_budget.TakeInitial(Options)) { Left = bytes }, _now);
            for (; flow.Arrived < bytes; _now++)
            {
                while (_underWay.TryPeek(out _, out var due) && due <= _now)
                    _underWay.Dequeue()();
                if (_now % (long)Poll.TotalMilliseconds == 0)
                    _watched.RemoveAll(TryReturn);
                var count = (int)Math.Min(PerTick, Math.Min(flow.Left, flow.SendWindow));
                (flow.Left, flow.SendWindow, flow.Written) = (flow.Left - count, flow.SendWindow - count, flow.Written + count);
                if (count > 0)
                    _underWay.Enqueue(() => Arrive(flow, count), _now + OneWay);
            }

            return _now - began;
        }

        private void Arrive(Flow flow, int count)
        {
            flow.Arrived += count;
            if (!flow.Window.Take(count))
                return;
            var credit = flow.Window.Update(new WindowUse(_now, 2 * OneWay, 2 * OneWay, 0), Options, _budget);
            _underWay.Enqueue(
                () =>
                {
                    if (flow.Idle.BeginWatch(flow.SendWindow += credit) && returns)
                        _watched.Add(flow);
                },
                _now + OneWay);
        }

        private bool TryReturn(Flow flow)
        {
            if (flow.Idle.Poll(flow.Written, flow.Left > 0, flow.SendWindow) is not { } credit)
                return false;
            flow.SendWindow -= credit;
            _underWay.Enqueue(() => flow.Window.Release(credit, Options, _budget), _now + OneWay);
            return true;
        }

        private sealed class Flow(int first)
        {
            public ReceiveWindow Window = new(first);
            public IdleCredit Idle = new(first);
            public long SendWindow = first;
            public long Left;
            public long Written;
            public long Arrived;
        }
    }
}
