namespace Pico.Options;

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

    /// <summary>Makes all who wait check their condition again. Call it after the change.</summary>
    public void Raise()
    {
        Interlocked.MemoryBarrier(); // a waiter that this call misses must see the change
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
