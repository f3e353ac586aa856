using Pico.Agent.Sockets;

namespace Pico.Tests.Agent.Sockets;

/// <summary>The rule of <c>max-bandwidth</c>, in simulated time.</summary>
public sealed class FairPaceTests
{
    private const long TenMegabit = 10_000_000;

    [Theory]
    [InlineData(64_000, 1, 1)]
    [InlineData(TenMegabit, 1, 1)]
    [InlineData(TenMegabit, 50, 1)]
    [InlineData(TenMegabit, 50, 30)]
    [InlineData(1_000_000_000, 4, 4)]
    public void Transfers_Together_KeepToTheRate_AlsoWithALateTimer(long rate, int count, int tickMs)
    {
        var line = new Line(rate, TimeSpan.FromMilliseconds(tickMs));
        var transfers = Enumerable.Range(0, count).Select(_ => line.Add(line.Piece)).ToArray();

        line.Run(seconds: 10);

        // The rest is the packets' headers.
        Assert.InRange(transfers.Sum(transfer => transfer.Bytes) * 8 / 10.0 / rate, 0.88, 0.97);
        Assert.InRange(transfers.Max(transfer => transfer.Bytes) - transfers.Min(transfer => transfer.Bytes), 0, 5 * line.Piece);
    }

    [Fact]
    public void Transfers_WithPiecesOfAnySize_GetEqualShares()
    {
        var (random, line) = (TestSeed.CreateRandom(), new Line(TenMegabit));
        var transfers = Enumerable.Range(0, 10).Select(_ => line.Add(random.Next(1400, line.Piece))).ToArray();

        line.Run(seconds: 20);

        var mean = transfers.Average(transfer => transfer.Bytes);
        Assert.All(transfers, transfer => Assert.InRange(transfer.Bytes / mean, 0.9, 1.1));
    }

    [Theory]
    [InlineData(64_000, 80)]
    [InlineData(TenMegabit, 12)]
    public void Keystrokes_BesideFiftyTransfers_WaitForOnePieceAtMost(long rate, int longestMs)
    {
        var line = new Line(rate);
        for (var i = 0; i < 50; i++)
            line.Add(line.Piece);
        line.Run(seconds: TenMegabit / (double)rate);
        var keys = line.Add(1, pause: TimeSpan.FromSeconds(TenMegabit / 20.0 / rate));

        line.Run(seconds: TenMegabit * 10.0 / rate);

        Assert.InRange(keys.Bytes, 100, 200);
        Assert.InRange(keys.Waits.Max().TotalMilliseconds, 0, longestMs);
    }

    [Fact]
    public void Transfer_ThatComesLate_DoesNotCatchUpWithTheEarlierOne()
    {
        var line = new Line(TenMegabit);
        var early = line.Add(line.Piece);
        line.Run(seconds: 10);
        var before = early.Bytes;

        var late = line.Add(line.Piece);
        line.Run(seconds: 1);

        Assert.InRange(late.Bytes - (early.Bytes - before), -3 * line.Piece, 3 * line.Piece);
    }

    [Fact]
    public void Transfer_BesideAFloodOfShortStreams_GoesOn()
    {
        var line = new Line(TenMegabit);
        var transfer = line.Add(line.Piece);
        line.Run(seconds: 1);
        var before = transfer.Bytes;

        for (var i = 0; i < 9; i++)
            line.Add(1400).IsAlwaysNew = true;
        line.Run(seconds: 10);

        Assert.InRange((transfer.Bytes - before) * 8 / 10.0 / TenMegabit, 0.04, 0.12);
    }

    [Fact]
    public void Transfer_AfterALongPause_HasSavedOnlyASmallBurst()
    {
        var line = new Line(TenMegabit);
        line.Run(seconds: 60);
        var transfer = line.Add(line.Piece);

        line.Run(seconds: 0.001);

        Assert.InRange(transfer.Bytes, 1, TenMegabit / 8 / 20);
    }

    [Fact]
    public async Task Wait_OfAStreamThatBreaks_EndsAtOnce_AndCostsTheNextNothing()
    {
        var clock = new TestClock();
        var pacer = new Pacer(64_000, clock);
        var (broken, next) = (pacer.Join(), pacer.Join());
        await next.WaitAsync(next.Piece);
        var (first, second) = (broken.WaitAsync(broken.Piece), next.WaitAsync(next.Piece));
        Assert.False(first.IsCompleted);

        broken.Leave();
        Assert.Equal((true, false), (first.IsCompleted, second.IsCompleted));
        clock.Advance(TimeSpan.FromMilliseconds(72));

        Assert.True(second.IsCompleted);
        Assert.Empty(clock.Timers);
    }

    private sealed class Sender(int piece, TimeSpan pause) : PacedFlow
    {
        public int Piece => piece;

        public long Bytes { get; private set; }

        public List<TimeSpan> Waits { get; } = [];

        public TimeSpan ReadyAt { get; set; }

        public bool IsWaiting { get; set; }

        /// <summary>Each of its pieces stands for a stream of its own.</summary>
        public bool IsAlwaysNew { get; set; }

        public void Send(TimeSpan now)
        {
            Share = IsAlwaysNew ? 0 : Share;
            Waits.Add(now - ReadyAt);
            (Bytes, ReadyAt, IsWaiting) = (Bytes + piece, now + pause, false);
        }
    }

    private sealed class Line(long rate, TimeSpan? tick = null)
    {
        private readonly FairPace<Sender> _pace = new(rate);
        private readonly List<Sender> _senders = [];
        private TimeSpan _now;

        public int Piece => _pace.Piece;

        public Sender Add(int piece, TimeSpan pause = default)
        {
            _senders.Add(new Sender(piece, pause) { ReadyAt = _now });
            return _senders[^1];
        }

        public void Run(double seconds)
        {
            for (var end = _now + TimeSpan.FromSeconds(seconds); _now < end; _now += tick ?? TimeSpan.FromMilliseconds(1))
            {
                _senders.ForEach(Offer);
                while (_pace.TryRelease(_now, out var sender))
                {
                    sender.Send(_now);
                    Offer(sender);
                }
            }
        }

        private void Offer(Sender sender)
        {
            while (!sender.IsWaiting && sender.ReadyAt <= _now)
            {
                sender.IsWaiting = true;
                if (_pace.TryPass(sender, sender.Piece, _now))
                    sender.Send(_now);
            }
        }
    }
}
