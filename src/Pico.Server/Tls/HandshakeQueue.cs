using System.IO.Pipelines;

namespace Pico.Server.Tls;

/// <summary>
/// Schedules one port's TLS handshakes on a few pool threads, because each takes milliseconds of CPU.
/// On the socket thread, a burst would delay all tunnels until their agents redial, causing more handshakes.
/// The newest runs first, because under overload an older handshake's client would give up before it completes, wasting the work.
/// </summary>
/// <param name="threads">How many handshakes may compute at once.</param>
/// <param name="pool">Schedules the work.</param>
internal sealed class HandshakeQueue(int threads, PipeScheduler pool)
{
    private readonly Lock _lock = new();
    private readonly LinkedList<TaskCompletionSource> _waiting = []; // under _lock; the port's limits and time-out bound it
    private int _running; // under _lock

    /// <summary>Waits for a pool thread, which the caller holds until it next yields. A thread granted before the caller awaits goes unused.</summary>
    public async ValueTask WaitAsync(CancellationToken cancellationToken)
    {
        var turn = new LinkedListNode<TaskCompletionSource>(new()); // the caller's continuation runs inline in SetResult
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
        // Rescheduling instead of looping lets timers and senders use the pool between handshakes.
        ScheduleRun();
    }
}
