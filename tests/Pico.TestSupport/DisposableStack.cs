using System.Collections.Concurrent;

namespace Pico.TestSupport;

/// <summary>What a test has started. The last is disposed of first, and one that fails to end does not leave the others running.</summary>
public sealed class DisposableStack : IAsyncDisposable
{
    private readonly ConcurrentStack<IAsyncDisposable> _parts = []; // a test may start several parts at once

    /// <summary>What it holds, the last first.</summary>
    public IReadOnlyCollection<IAsyncDisposable> Parts => _parts;

    /// <summary>Takes <paramref name="part"/> over, and returns it.</summary>
    public T Add<T>(T part)
        where T : IAsyncDisposable
    {
        _parts.Push(part);
        return part;
    }

    public async ValueTask DisposeAsync()
    {
        List<Exception> failures = [];
        while (_parts.TryPop(out var part))
        {
            try
            {
                await part.DisposeAsync();
            }
            catch (Exception failure)
            {
                failures.Add(failure);
            }
        }

        if (failures.Count > 0)
            throw new AggregateException(failures);
    }
}
