namespace Pico.Core;

/// <summary>Lets callers wait for a condition without polling. Raising it takes no lock, and writes nothing while nobody waits. Thread-safe.</summary>
public sealed class ChangeSignal
{
    private TaskCompletionSource? _next;

    /// <summary>Completes at the next <see cref="Raise"/>. Take it before reading the state, so that no change is missed.</summary>
    public Task Next
    {
        get
        {
            if (Volatile.Read(ref _next) is { } next)
                return next.Task;
            var made = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return (Interlocked.CompareExchange(ref _next, made, null) ?? made).Task;
        }
    }

    /// <summary>Wakes all waiters to check their conditions again. Call it after changing the state that they check.</summary>
    public void Raise()
    {
        Interlocked.MemoryBarrier(); // publishes the caller's state change first, so a waiter that registers too late to be woken sees it
        if (Volatile.Read(ref _next) is not null)
            Interlocked.Exchange(ref _next, null)?.SetResult();
    }

    /// <summary>Completes when <paramref name="condition"/> is true.</summary>
    public async Task WaitUntilAsync(Func<bool> condition, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(condition);
        while (!condition())
        {
            var next = Next;
            if (!condition())
                await next.WaitAsync(cancellationToken);
        }
    }
}
