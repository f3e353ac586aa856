using System.IO.Pipelines;
using Pico.Server.Tls;

namespace Pico.Tests.Server.Tls;

/// <summary>How many handshakes of a storm compute at once, and in which order.</summary>
public sealed class HandshakeQueueTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly HeldPool _pool = new();

    [Fact]
    public async Task Handshakes_ThatWait_GoNewestFirst_AndOneThatTimedOutTakesNoTurn()
    {
        var queue = new HandshakeQueue(threads: 1, _pool);
        using var timeout = new CancellationTokenSource();
        var old = queue.WaitAsync(default).AsTask();
        var late = queue.WaitAsync(timeout.Token).AsTask();
        var newest = queue.WaitAsync(default).AsTask();
        await timeout.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => late);

        _pool.RunOne();
        await newest.WaitAsync(Patience, PacedClock.Shared);
        Assert.False(old.IsCompleted);
        _pool.RunOne();

        await old.WaitAsync(Patience, PacedClock.Shared);
    }

    [Fact]
    public async Task Storm_NeverTakesMoreThreadsThanItMay_AndLeavesNoneBehind()
    {
        var queue = new HandshakeQueue(threads: 2, _pool);

        for (var storms = 0; storms < 2; storms++)
        {
            var storm = Task.WhenAll(Enumerable.Range(0, 500).Select(_ => queue.WaitAsync(default).AsTask()));
            for (var turns = 0; turns < 500; turns++)
            {
                Assert.Equal(2, _pool.Work.Count);
                _pool.RunOne();
            }

            await storm.WaitAsync(Patience, PacedClock.Shared);
            _pool.RunOne();
            _pool.RunOne();
            Assert.Empty(_pool.Work);
        }
    }

    /// <summary>A pool that works only when the test says so.</summary>
    private sealed class HeldPool : PipeScheduler
    {
        public Queue<Action> Work { get; } = new();

        public override void Schedule(Action<object?> action, object? state) => Work.Enqueue(() => action(state));

        public void RunOne() => Work.Dequeue()();
    }
}
