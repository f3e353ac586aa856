namespace Pico.Server.Limits;

/// <summary>
/// Counts a new connection's memory for a group until its first request or stream is admitted. That bounds what connections can hold that have
/// not shown a use for it. Any thread.
/// </summary>
internal sealed class Probation : IDisposable
{
    private readonly Load _group;
    private readonly PendingConnections.Place? _place;
    private long _cost;

    /// <param name="group">What such connections hold together.</param>
    /// <param name="cost">The cost of the connection's reservation.</param>
    /// <param name="place">The place that it keeps for as long, if any.</param>
    public Probation(Load group, long cost, PendingConnections.Place? place = null)
    {
        (_group, _cost, _place) = (group, cost, place);
        group.AddMemory(cost);
    }

    /// <summary>The connection was admitted, or has ended. Idempotent.</summary>
    public void Dispose()
    {
        if (Volatile.Read(ref _cost) == 0)
            return;
        _group.AddMemory(-Interlocked.Exchange(ref _cost, 0));
        _place?.Dispose();
    }
}
