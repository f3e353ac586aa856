using System.IO.Pipelines;

namespace Pico.Server.Tls;

/// <summary>
/// Gives the TLS handshakes of one port their turns on a few threads of the pool. A handshake computes for milliseconds.
/// On the thread that serves the sockets, a storm of them would delay all tunnels until their agents dial again, and so feed itself.
/// The newest goes first: under overload, the client of an old one would give up before the end, and that work would be lost.
/// </summary>
/// <param name="threads">How many handshakes may compute at once.</param>
/// <param name="pool">Has the threads.</param>
internal sealed class HandshakeQueue(int threads, PipeScheduler pool)
{
    private readonly Lock _lock = new();
    private readonly LinkedList<TaskCompletionSource> _waiting = []; // under _lock; the port's limits and time-out bound it
    private int _running; // under _lock

    /// <summary>A caller that awaits this goes on in its turn, which lasts until its next wait. A turn that comes before the await passes unused.</summary>
    public async ValueTask WaitAsync(CancellationToken cancellationToken)
    {
        var turn = new LinkedListNode<TaskCompletionSource>(new()); // the caller goes on inside SetResult
        lock (_lock)
        {
            _waiting.AddLast(turn);
            if (_running < threads)
            {
                _running++;
                ScheduleRun();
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

    private void ScheduleRun() => pool.Schedule(static queue => ((HandshakeQueue)queue!).Run(), this);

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
        ScheduleRun();
    }
}
