using System.Buffers;
using System.IO.Pipelines;
using Pico.Server.Relays;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Tcp;

/// <summary>Which of its connections a lingering node closes, and when.</summary>
public sealed class IdleSessionTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan Spread = TimeSpan.FromSeconds(30);

    private readonly RawConnections _raw = new(new TestClock());

    [Fact]
    public async Task Connection_ThatRestsForAMinuteAtATime_Stays()
    {
        var (client, service) = OpenTcp();

        for (var minute = 0; minute < 10; minute++)
        {
            await client.SendAsync();
            await service.SendAsync();
            LookAt(minute * 60, (minute * 60) + 59);
        }

        Assert.False(client.IsAborted);
    }

    [Fact]
    public async Task Connection_ThatWaitsForAnAnswer_StaysUntilItHasRestedAfterIt()
    {
        var (client, service) = OpenTcp();
        await client.SendAsync();

        LookAt(0, 3600);
        await service.SendAsync();
        LookAt(3602, 3781);
        Assert.False(client.IsAborted);

        LookAt(3782);
        Assert.True(client.IsAborted && service.IsAborted);
    }

    [Fact]
    public void Pool_IsClosedOneByOneAfterTheLimit()
    {
        var pool = Enumerable.Range(0, 30).Select(_ => OpenTcp().Client).ToList();

        int[] closed = [.. ((int[])[0, 179, 180, 195, 210]).Select(second =>
        {
            LookAt(second);
            return pool.Count(client => client.IsAborted);
        })];

        Assert.Equal([0, 0, 1, 16, 30], closed);
        Assert.Equal((30, 0, 0), (_raw.ClosedIdle, _raw.ClosedInUse, _raw.Count));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)] // its response may be awaited, and the client's node has the time-outs for that
    public async Task RelayedHttp_ThatIsSilent_IsClosedIfItIsLong(bool isLong)
    {
        var (client, service) = (new End(), new End());
        _ = _raw.SpliceAsync(new(client, service, PacedClock.Shared), isLong ? RawKind.LongHttp : RawKind.SharedHttp, CancellationToken.None);
        await client.SendAsync();

        LookAt(0, 179);
        Assert.Equal(1, _raw.Count);
        LookAt(180);

        Assert.Equal(isLong, client.IsAborted);
    }

    private (End Client, End Service) OpenTcp()
    {
        var (client, service) = (new End(), new End());
        _ = _raw.SpliceAsync(new(client, service, PacedClock.Shared), RawKind.Tcp, CancellationToken.None);
        return (client, service);
    }

    private void LookAt(params int[] seconds)
    {
        foreach (var second in seconds)
            _raw.CloseIdle(TimeSpan.FromSeconds(second), Limit, Spread);
    }

    // The splice passes a byte on before SendAsync returns.
    private sealed class End : PipeEnd
    {
        private readonly Pipe _sent = new(new(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));

        public bool IsAborted { get; private set; }

        public override PipeReader Input => _sent.Reader;

        public async Task SendAsync() => await Task.Run(() => _sent.Writer.WriteAsync(new byte[1]).AsTask());

        public override ValueTask WriteAsync(ReadOnlySequence<byte> data) => ValueTask.CompletedTask;

        public override void CompleteOutput()
        {
            // No test half-closes.
        }

        public override void Abort(StreamError error) => IsAborted = true;
    }
}
