using System.Threading.Channels;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.NetworkPaths;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Tunnel.NetworkPaths;

/// <summary>What goes into the batches of a line that carries 4 KiB in a step of simulated time. The test lets them pass one by one.</summary>
public sealed class ThinLineTests
{
    private const int Allowance = 4096;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 180_000)]
    [InlineData(1)]
    [InlineData(8)]
    public async Task SmallMessage_BesideBulk_IsAloneInTheNextBatch(int downloads)
    {
        await using var line = await SteppedLine.CreateAsync(downloads);
        await line.BeginBulkAsync();

        for (var i = 0; i < 10; i++)
        {
            await line.Small.WriteAsync(new byte[100], Cancel);
            await line.Small.WriteAsync(new byte[200], Cancel);

            Assert.Equal([(line.Small.Id, 100), (line.Small.Id, 200)], await line.StepAsync());
            Assert.Equal(Allowance, Assert.Single(await line.StepAsync()).Length);
        }
    }

    [Fact(Timeout = 180_000)]
    public async Task BulkStreams_TakeTurns_AlsoBesideEndlessSmallMessages()
    {
        await using var line = await SteppedLine.CreateAsync(downloads: 4);
        await line.BeginBulkAsync();

        var frames = new List<(uint Id, int Length)>();
        for (var i = 0; i < 16; i++)
        {
            await line.Small.WriteAsync(new byte[100], Cancel);
            frames.AddRange(await line.StepAsync());
        }

        Assert.Equal(16, frames.Count(frame => frame.Id == line.Small.Id));
        Assert.All(line.Bulk, bulk => Assert.Equal(2 * Allowance, frames.Where(frame => frame.Id == bulk.Id).Sum(frame => frame.Length)));
    }

    [Fact(Timeout = 180_000)]
    public async Task BulkStreams_OnAFastLine_TakeTurnsOfSeveralFrames()
    {
        await using var line = await SteppedLine.CreateAsync(downloads: 8, allowance: Pacing.Max);
        await line.BeginBulkAsync(steps: 3);

        // A whole write fits into one turn, which lasts for two batches or so.
        var longest = new List<(uint Id, int Length)>();
        for (var i = 0; i < 10; i++)
        {
            var turns = (await line.StepAsync()).GroupBy(frame => frame.Id, (id, frames) => (Id: id, Length: frames.Sum(frame => frame.Length)));
            longest.Add(turns.MaxBy(turn => turn.Length));
        }

        Assert.All(longest, turn => Assert.True(turn.Length > FrameHeader.MaxDataSent));
        Assert.Distinct(longest.Where((_, batch) => batch % 3 == 0).Select(turn => turn.Id));
        Assert.Contains(longest.Zip(longest.Skip(1)), batches => batches.First.Id == batches.Second.Id);
    }

    [Fact(Timeout = 180_000)]
    public async Task BulkStreams_WithLargeWindowsOnALineThatNobodyMeasures_StillTakeTurns()
    {
        const int Window = 2 * 1024 * 1024;
        await using var line = await SteppedLine.CreateAsync(downloads: 2, allowance: int.MaxValue, TunnelOptions.Default with { InitialWindow = Window });
        await line.BeginBulkAsync(steps: 3, bytes: Window);

        var frames = new List<(uint Id, int Length)>();
        for (var i = 0; i < 5; i++)
            frames.AddRange(await line.StepAsync());

        Assert.All(line.Bulk, bulk => Assert.InRange(frames.Where(frame => frame.Id == bulk.Id).Sum(frame => frame.Length), 200_000, 400_000));
    }

    [Fact(Timeout = 180_000)]
    public async Task Receiver_OfBulkThatHoldsUpThePeersPings_AnswersUnasked()
    {
        await using var line = await SteppedLine.CreateAsync(downloads: 1);
        await line.BeginBulkAsync();
        // A sender that is still busy with the handshake counts as a sign of life, and the steps below take no real time.
        await Eventually.TrueAsync(() => line.Pair.Client.Sender.IsAsleep);
        var before = line.Pair.Client.Sender.Batches;

        // Nobody reads the stream, so no WINDOW goes out.
        for (var i = 0; i < 30; i++)
        {
            var received = line.Pair.Client.Bytes.Received;
            await line.StepAsync();
            await Eventually.TrueAsync(() => line.Pair.Client.Bytes.Received > received);
        }

        await Eventually.TrueAsync(() => line.Pair.Client.Sender.Batches > before);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task BurstOfOpens_CarriesFewFirstBytes_UntilTheyAreAnswered(bool isAccepted)
    {
        await using var line = await SteppedLine.CreateAsync(downloads: 0);
        line.Pair.ClientHandler.AutoAccept = false;
        var open = TunnelPair.Tcp with { FirstBytes = new byte[4096] };

        var burst = Enumerable.Range(0, 20).Select(_ => line.Pair.Server.Streams.BeginOpen(open)).ToList();
        Assert.Equal(8, burst.Count(stream => stream.SentWithOpen > 0));
        var (first, _) = await line.Pair.ClientHandler.Opened.Reader.ReadAsync(Cancel);
        if (isAccepted)
            first.Accept();
        else
            first.Refuse(StreamError.ServiceUnreachable, "");
        await Record.ExceptionAsync(() => burst[0].Opened!.Task.WaitAsync(Cancel));
        await burst[0].DisposeAsync();

        Assert.Equal([4096, 0], Enumerable.Range(0, 2).Select(_ => line.Pair.Server.Streams.BeginOpen(open).SentWithOpen).ToList());
    }

    /// <summary>The node's side of a tunnel. Once it is full, each batch waits for <see cref="StepAsync"/>.</summary>
    private sealed class SteppedLine(TunnelTransport inner, int allowance) : TunnelTransport, INetworkPath
    {
        private readonly TestClock _clock = new();
        private readonly Channel<List<(uint Id, int Length)>> _batches = Channel.CreateUnbounded<List<(uint, int)>>();
        private readonly Channel<bool> _steps = Channel.CreateUnbounded<bool>();
        private volatile bool _isFull;

        public TunnelPair Pair { get; private set; } = null!;

        public TunnelStream Small { get; private set; } = null!;

        public List<TunnelStream> Bulk { get; } = [];

        public override string RemoteAddress => inner.RemoteAddress;

        public override INetworkPath Line => this;

        int INetworkPath.Allowance => allowance;

        public bool IsFull => _isFull;

        public static async Task<SteppedLine> CreateAsync(int downloads, int allowance = Allowance, TunnelOptions? options = null)
        {
            var (client, server) = MemoryTransport.CreatePair();
            var line = new SteppedLine(server, allowance);
            line.Pair = await TunnelPair.CreateAsync(options, line._clock, transports: (client, line));
            line.Small = (await line.Pair.OpenAsync(Cancel)).Server;
            for (var i = 0; i < downloads; i++)
                line.Bulk.Add((await line.Pair.OpenAsync(Cancel)).Server);
            await Eventually.TrueAsync(() => line.Pair.Client.RoundTripTime > TimeSpan.Zero);
            return line;
        }

        /// <summary>Completes when every bulk stream has used up its lead, and a batch of bulk alone waits.</summary>
        public async Task BeginBulkAsync(int? steps = null, int bytes = 250_000)
        {
            _isFull = true;
            foreach (var stream in Bulk)
                _ = stream.WriteAsync(new byte[bytes], Cancel).AsTask();
            await _batches.Reader.ReadAsync(Cancel);
            for (var i = 0; i < (steps ?? (2 * Bulk.Count) + 2); i++)
                await StepAsync();
        }

        /// <summary>Lets the waiting batch pass, and gives the DATA frames of the next.</summary>
        public async Task<List<(uint Id, int Length)>> StepAsync()
        {
            _clock.Advance(TimeSpan.FromMilliseconds(20));
            _steps.Writer.TryWrite(true);
            var next = await _batches.Reader.ReadAsync(Cancel);
            _clock.Advance(TimeSpan.FromMilliseconds(20));
            return next;
        }

        public NetworkPathFigures? Measure() => null;

        public override ValueTask<int> ReceiveAsync(Memory<byte> buffer) => inner.ReceiveAsync(buffer);

        public override async ValueTask SendAsync(Memory<byte> batch)
        {
            if (_isFull)
            {
                _batches.Writer.TryWrite(DataFrames(batch.Span[Headroom..]));
                if (await _steps.Reader.WaitToReadAsync())
                    _steps.Reader.TryRead(out _);
            }

            await inner.SendAsync(batch);
        }

        public override ValueTask CloseAsync(TimeSpan deadline) => inner.CloseAsync(deadline);

        public override void Abort() => inner.Abort();

        // The test calls this first, and then the tunnel does.
        public override async ValueTask DisposeAsync()
        {
            if (!_steps.Writer.TryComplete())
                return;
            // The sender of the bulk first: its peer must read on, since no time-out ends a write here.
            await Pair.Server.DisposeAsync();
            await Pair.DisposeAsync();
        }

        private static List<(uint Id, int Length)> DataFrames(ReadOnlySpan<byte> batch)
        {
            var frames = new List<(uint, int)>();
            while (!batch.IsEmpty)
            {
                var header = FrameHeader.Read(batch);
                if (header.Type == FrameType.Data)
                    frames.Add((header.Id, header.Length));
                batch = batch[(FrameHeader.Size + header.Length)..];
            }

            return frames;
        }
    }
}
