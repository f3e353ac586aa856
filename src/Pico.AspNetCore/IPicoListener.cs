namespace Pico.AspNetCore;

/// <summary>Opens, closes and observes the application's tunnels. It is a singleton service, and safe on any thread.</summary>
public interface IPicoListener
{
    /// <summary>The state at this moment.</summary>
    PicoState State { get; }

    /// <summary>
    /// Begins to connect, and returns at once. Lost tunnels are replaced until <see cref="StopAsync"/>. Before the application has started, this takes
    /// effect at its start. It does nothing if the listener is started already, or if the application is stopping.
    /// </summary>
    void Start();

    /// <summary>
    /// Withdraws all endpoints, lets open requests finish within the host's shutdown time-out, and closes the tunnels. The application's own ports
    /// stay open. A request that came by the tunnel must not await this method, which waits for that request.
    /// </summary>
    /// <param name="cancellationToken">Ends the waiting: open requests are then aborted, and the method returns without an exception.</param>
    Task StopAsync(CancellationToken cancellationToken = default);

    /// <summary>Yields the current state, and then each new one. A slow reader gets the latest state and misses those before it.</summary>
    /// <param name="cancellationToken">Ends the sequence with <see cref="OperationCanceledException"/>. It has no other end.</param>
    IAsyncEnumerable<PicoState> WatchAsync(CancellationToken cancellationToken = default);
}
