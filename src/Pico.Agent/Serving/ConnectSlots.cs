using System.Runtime.CompilerServices;

namespace Pico.Agent.Serving;

/// <summary>
/// Bounds the connects that are under way. An endpoint gets half of them, so that a service that hangs holds up no other endpoint.
/// For the same reason, one destination of a proxy endpoint gets a sixteenth.
/// </summary>
/// <param name="max">How many connects the whole agent may have under way.</param>
internal sealed class ConnectSlots(int max) : IDisposable
{
    private readonly SemaphoreSlim _all = new(max);
    private readonly ConditionalWeakTable<object, SemaphoreSlim> _shares = [];

    /// <summary>Waits for a permit to connect. The caller disposes of it when its connect is over.</summary>
    /// <param name="endpoint">The endpoint.</param>
    /// <param name="destination">The same object for all connects to one destination; null for an endpoint's service.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async ValueTask<Slot> TakeAsync(object endpoint, object? destination, CancellationToken cancellationToken)
    {
        SemaphoreSlim[] needed = destination is null ? [ShareOf(endpoint, 2), _all] : [ShareOf(destination, 16), ShareOf(endpoint, 2), _all];
        var taken = 0;
        try
        {
            for (; taken < needed.Length; taken++)
                await needed[taken].WaitAsync(cancellationToken);
            return new Slot(needed);
        }
        catch
        {
            new Slot(needed[..taken]).Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _all.Dispose();

    private SemaphoreSlim ShareOf(object owner, int divisor) =>
        _shares.TryGetValue(owner, out var share) ? share : _shares.GetOrAdd(owner, new SemaphoreSlim(Math.Max(1, max / divisor)));

    /// <summary>A permit for one connect.</summary>
    public readonly struct Slot(SemaphoreSlim[] taken) : IDisposable
    {
        /// <inheritdoc/>
        public void Dispose()
        {
            foreach (var semaphore in taken)
                semaphore.Release();
        }
    }
}
