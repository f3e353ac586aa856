namespace Pico.Benchmarks.Customer;

/// <summary>Lets the ways take turns at work that needs the processor, so that none slows another.</summary>
internal sealed class Turns : IDisposable
{
    private readonly SemaphoreSlim _permit = new(1);

    /// <summary>Waits for a turn, and does the work.</summary>
    public async Task<T> TakeAsync<T>(Func<Task<T>> work, CancellationToken cancellationToken)
    {
        await _permit.WaitAsync(cancellationToken);
        try
        {
            return await work();
        }
        finally
        {
            _permit.Release();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _permit.Dispose();
}
