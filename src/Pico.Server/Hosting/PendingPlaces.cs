using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Pico.Server.Admin.Streaming;
using Pico.Server.Errors;
using Pico.Server.Limits;
using Pico.Server.Limits.Memory;
using Pico.Server.Node;

namespace Pico.Server.Hosting;

/// <summary>
/// Chooses which new connections need a place among the <see cref="PendingConnections"/> of their port: those of the upstream and admin ports
/// always do. A client's does only at a nearly full server, where it waits in the ledger's reserve until its first request is judged.
/// </summary>
internal sealed class PendingPlaces
{
    private const int LeastForClients = 8;

    private static readonly long ClientBytes = (Floor.Connection + Floor.Tls).Total;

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
    /// <param name="context">The request.</param>
    /// <param name="next">Serves it.</param>
    /// <param name="mayRefuse">True to refuse it if too many others run. Otherwise it runs unprotected then.</param>
    public static async Task ProtectAsync(HttpContext context, RequestDelegate next, bool mayRefuse)
    {
        var place = context.Features.Get<PendingConnections.Place>();
        try
        {
            if (place?.TryBeginRequest() == false && mayRefuse)
                await Problem.WriteAsync(context, StatusCodes.Status503ServiceUnavailable, "overloaded", "This port has too many running requests.");
            else
                await next(context);
        }
        finally
        {
            place?.EndRequest();
        }
    }

    /// <summary>Waits for the place that <paramref name="socket"/> needs, if any. The caller disposes of it.</summary>
    /// <param name="socket">A connection that was just accepted.</param>
    /// <param name="port">Where it came in.</param>
    /// <param name="uncounted">How many clients the listener has accepted that have no floor yet.</param>
    public async ValueTask<PendingConnections.Place?> EnterAsync(Socket socket, ServerPort port, int uncounted)
    {
        if (!port.IsForClients)
            return await (port == ServerPort.Admin ? _ofAdmin : _ofAgents).EnterAsync(socket);
        var hasRoom = _ledger.HeldByWork + (uncounted * ClientBytes) <= _ledger.LastTenth;
        return hasRoom ? null : await _ofClients.EnterAsync(socket);
    }
}
