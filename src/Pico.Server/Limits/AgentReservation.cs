using Pico.Server.Limits.Idle;
using Pico.Server.Limits.Memory;

namespace Pico.Server.Limits;

/// <summary>
/// The memory of one connection to the upstream port: a place among the handshakes, and an agent's reservation once it has shown its credential.
/// It is a feature of the connection, and only the connection's own flow uses it.
/// </summary>
/// <param name="place">The place that the listener has given it, if any.</param>
/// <param name="ledger">Has the reservations.</param>
/// <param name="idle">The connections that give way to an agent.</param>
/// <param name="metrics">Counts refusals.</param>
internal sealed class AgentReservation(PendingConnections.Place? place, MemoryLedger ledger, IdleConnections idle, LimitMetrics metrics) : IDisposable
{
    private bool _isTaken;

    /// <summary>Exchanges the place for a reservation. False if that does not fit, so that the connection has to close.</summary>
    public bool TryTake()
    {
        // Each agent also makes the server keep room for half of another.
        idle.MakeRoom(2 * ledger.Plan.CostOf(Reservation.Agent));
        _isTaken = ledger.TryTakeAgent();
        if (_isTaken)
            place?.Dispose();
        else
            metrics.Hit(Limit.UpstreamConnections, ledger.Plan.DescribeShortage());
        return _isTaken;
    }

    /// <summary>The connection has ended.</summary>
    public void Dispose()
    {
        place?.Dispose();
        if (_isTaken)
            ledger.ReleaseAgent();
    }
}
