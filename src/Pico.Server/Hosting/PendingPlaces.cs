using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Pico.Server.Admin.Streaming;
using Pico.Server.Limits;
using Pico.Server.Limits.Memory;
using Pico.Server.Node;

namespace Pico.Server.Hosting;

/// <summary>
/// Chooses which new connections need a place among the <see cref="PendingConnections"/> of their port: those of the upstream and admin ports
/// always do. A client's does once newcomers hold as much as is left for streams. It then waits in the ledger's reserve until its first request is judged.
/// </summary>
internal sealed class PendingPlaces
{
    private const int LeastForClients = 8;

    private static readonly long ClientBytes = (Reservation.Connection + Reservation.Tls).Total;

    private readonly MemoryLedger _ledger;
    private readonly PendingConnections _ofAgents;
    private readonly PendingConnections _ofAdmin;
    private readonly PendingConnections _ofClients;

    public PendingPlaces(MemoryLedger ledger, LimitMetrics metrics, TimeProvider time)
    {
        _ledger = ledger;
        var (plan, shortage) = (ledger.Plan, ledger.Plan.DescribeShortage());
        var strangers = $"connections that show no credential: the memory limit allows {plan.Handshakes} at a time, so the oldest are closed";
        _ofAgents = new(plan.Handshakes, PendingConnections.HandshakeGrace, time) { OnGaveWay = () => metrics.Hit(Limit.UpstreamConnections, strangers) };
        // The short grace keeps probes from waiting behind a crowd. All watches fit into the three quarters that requests may keep.
        _ofAdmin = new(plan.AdminConnections + (StreamSlots.Max / 2 * 3), PendingConnections.LeastGrace, time);
        var forClients = (int)Math.Max(LeastForClients, ledger.Reserve / ClientBytes);
        _ofClients = new(forClients, PendingConnections.HandshakeGrace, time) { OnGaveWay = () => metrics.Hit(Limit.Connections, shortage) };
    }

    /// <summary>Connection middleware for a port whose connections keep their places until they end.</summary>
    public static async Task KeepAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        using (connection.Features.Get<PendingConnections.Place>())
            await next(connection);
    }

    /// <summary>Request middleware: keeps a connection from giving way while its request runs.</summary>
    public static async Task ProtectAsync(HttpContext context, RequestDelegate next)
    {
        var place = context.Features.Get<PendingConnections.Place>();
        place?.BeginRequest();
        try
        {
            await next(context);
        }
        finally
        {
            // An agent exchanges its place for a reservation next.
            if (context.Response.StatusCode != StatusCodes.Status101SwitchingProtocols)
                place?.EndRequest();
        }
    }

    /// <summary>Waits for the place that <paramref name="socket"/> needs, if any. The caller disposes of it.</summary>
    /// <param name="socket">A connection that was just accepted.</param>
    /// <param name="port">Where it came in.</param>
    /// <param name="uncounted">How many clients the listener has accepted that have no reservation yet.</param>
    public async ValueTask<PendingConnections.Place?> EnterAsync(Socket socket, ServerPort port, int uncounted)
    {
        if (!port.IsForClients)
            return await (port == ServerPort.Admin ? _ofAdmin : _ofAgents).EnterAsync(socket);
        var hasRoom = _ledger.Newcomers.Memory + (2 * uncounted * ClientBytes) < _ledger.LimitOf(MemoryPriority.Stream) - _ledger.HeldByClients;
        return hasRoom ? null : await _ofClients.EnterAsync(socket);
    }
}
