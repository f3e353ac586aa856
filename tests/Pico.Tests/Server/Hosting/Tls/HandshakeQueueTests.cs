using System.Collections.Concurrent;
using Pico.Server.Tls;

namespace Pico.Tests.Server.Hosting.Tls;

/// <summary>In which order, and where, the handshakes of a storm compute.</summary>
public sealed class HandshakeQueueTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Handshakes_BehindOneThatComputes_GoNewestFirst_AndOneThatTimedOutNeverComputes()
    {
        var queue = new HandshakeQueue(threads: 1);
        var order = new ConcurrentQueue<string>();
        using var timeout = new CancellationTokenSource();
        using var release = new ManualResetEventSlim();
        await HoldAsync(queue, release).WaitAsync(Patience, TimeProvider.System);

        var (old, late, newest) = (TakeTurnAsync("old", default), TakeTurnAsync("late", timeout.Token), TakeTurnAsync("newest", default));
        await timeout.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => late);
        Assert.Empty(order);
        release.Set();

        await Task.WhenAll(old, newest).WaitAsync(Patience, TimeProvider.System);
        Assert.Equal(["newest", "old"], order);

        async Task TakeTurnAsync(string name, CancellationToken cancellationToken)
        {
            await queue.WaitAsync(cancellationToken).ConfigureAwait(false);
            order.Enqueue(name);
        }
    }

    /// <summary>Completes when a handshake holds the queue's thread, which it does until <paramref name="release"/>.</summary>
    private static async Task HoldAsync(HandshakeQueue queue, ManualResetEventSlim release)
    {
        // A turn that comes before its caller waits for it passes at once. Then the next one is tried.
        for (var isHeld = false; !isHeld;)
        {
            var held = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            var caller = Environment.CurrentManagedThreadId;
            var isReturned = false;
            _ = queue.WaitAsync(default).AsTask().ContinueWith(
                _ =>
                {
                    var isInTurn = Environment.CurrentManagedThreadId != caller || Volatile.Read(ref isReturned);
                    held.SetResult(isInTurn);
                    if (isInTurn)
                        release.Wait(Patience);
                },
                default,
                TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default);
            Volatile.Write(ref isReturned, true);
            isHeld = await held.Task;
        }
    }
}
