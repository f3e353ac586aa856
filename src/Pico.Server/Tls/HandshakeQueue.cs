namespace Pico.Server.Tls;

/// <summary>
/// Gives the TLS handshakes of one port their turns on a few threads of the pool. A handshake computes for milliseconds.
/// On the thread that serves the sockets, a storm of them would delay all tunnels until their agents dial again, and so feed itself.
/// The newest goes first: under overload, the client of an old one would give up before the end, and that work would be lost.
/// </summary>
/// <param name="threads">How many handshakes may compute at once.</param>
internal sealed class HandshakeQueue(int threads)
{
    private readonly Lock _lock = new();
    private readonly LinkedList<TaskCompletionSource> _waiting = []; // under _lock; the port's limits and time-out bound it
    private int _running; // under _lock

    /// <summary>Completes on a thread of the pool. The turn lasts until the caller next has to wait.</summary>
    public async ValueTask WaitAsync(CancellationToken cancellationToken)
    {
        var turn = new LinkedListNode<TaskCompletionSource>(new()); // the caller goes on inside SetResult
        lock (_lock)
        {
            _waiting.AddLast(turn);
            if (_running < threads)
            {
                _running++;
                ThreadPool.UnsafeQueueUserWorkItem(static queue => queue.Run(), this, preferLocal: false);
            }
        }

        try
        {
            await turn.Value.Task.WaitAsync(cancellationToken);
        }
        catch (OperationCanceledException)
        {
            lock (_lock)
                turn.List?.Remove(turn);
            throw;
        }
    }

    private void Run()
    {
        TaskCompletionSource turn;
        lock (_lock)
        {
            if (_waiting.Last is not { } newest)
            {
                _running--;
                return;
            }

            turn = newest.Value;
            _waiting.RemoveLast();
        }

        turn.SetResult();
        // Timers and senders share the pool, so they get their turn between two handshakes.
        ThreadPool.UnsafeQueueUserWorkItem(static queue => queue.Run(), this, preferLocal: false);
    }
}
