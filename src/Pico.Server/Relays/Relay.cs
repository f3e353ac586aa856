using Microsoft.Extensions.Logging;
using Pico.Server.Errors;
using Pico.Server.Relays.Legs;
using Pico.Server.Relays.Outcomes;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Opening;
using Pico.Tunnel;
using Pico.Tunnel.Ends;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Splicing;

namespace Pico.Server.Relays;

/// <summary>
/// Relays between a client and its service. Callers first admit the client and open the stream to the service.
/// <code>
///   port, client proxy, TLS, forward ─▶ TcpAdmission ────┐
///   a session's next leg ─────▶ ResumeAdmission ─┼─1▶ join ─2▶ list ─3▶ watch, accept ─4▶ bytes ─5▶ explain the end ─6▶ count out
///   another node's link ──────▶ LinkEntrance ────┘
/// </code>
/// A session's leg takes the same steps as any connection. <see cref="LegJoin"/> overrides the parts that differ.
/// </summary>
internal sealed partial class Relay(
    OpenStreams streams, OpenConnections open, RawConnections raw, CarriedLegs legs, TcpOutcomes outcomes, TimeProvider time, ILogger<Relay> logger)
{
    private readonly MySqlProbes _probes = new(logger);

    /// <summary>Runs one connection until both of its directions have ended, and disposes of the stream to the service.</summary>
    /// <param name="client">The client's socket, or its stream, which is not answered yet.</param>
    /// <param name="relayed">The stream to its service.</param>
    /// <param name="cancellationToken">Aborts the connection. Ignored for a leg, since an abort would end its whole session.</param>
    public async Task RunAsync(ISpliceEnd client, RelayedStream relayed, CancellationToken cancellationToken)
    {
        var (upstream, service, caller) = (relayed.Connected.Upstream!, relayed.Connected.Stream!, relayed.Caller);
        var session = service.Leg?.Ticket.Number;
        if (relayed.Link is { IsShared: true })
            upstream.EndRequest();

        // 1. The agent's ACCEPT has a ticket if both ends keep a session.
        var connection = session is null ? new RelayedConnection(client, relayed, time) : new LegJoin(legs, (TunnelStream)client, relayed, time);
        var error = ProxyError.UpstreamUnreachable; // stays only after an exception
        using var lastBytes = caller.Work?.LastBytes.Add(() => connection.HasLastBytes);
        try
        {
            await using (service)
            using (connection)
            {
                // 2. Only the client's node shows the connection in the status and access log.
                using var listed = relayed.Link is null ? List(connection, session) : null;

                // 3. From here on, withdrawing access ends the connection.
                connection.Accept(streams);

                // 4. Copy bytes both ways. If the node drains meanwhile, it may close the connection.
                var end = await raw.SpliceAsync(connection, relayed.Link?.Kind ?? RawKind.Tcp, session is null ? cancellationToken : CancellationToken.None);

                // 5. Classify and report how the connection ended.
                error = ReportEnd(connection, end);
            }
        }
        finally
        {
            CountOut(relayed, connection.Bytes, error); // 6.
        }
    }

    /// <inheritdoc cref="TcpOutcomes.RecordNotice"/>
    public void RecordNotice(CutNotice cuts) => outcomes.RecordNotice(cuts);

    private ProxyError ReportEnd(RelayedConnection connection, StreamError end)
    {
        var (relayed, endpointId) = (connection.Relayed, connection.Upstream.EndpointId);
        var verdict = EndTable.Evaluate(connection.CollectFacts(end, out var decided));
        var (error, cause) = LoggedEnds.Of(verdict.Reason, decided);
        relayed.Watch?.Explain(cause);
        if (verdict.Kind != EndKind.InOrder)
            LogBroken(endpointId, end);
        var isTcp = relayed.Link is null or { Open: { Protocol: EndpointProtocol.Tcp, CarriesRequests: false } };
        if (isTcp && verdict.CountsAs is { } cut)
            outcomes.RecordCuts(new(endpointId, cut, 1));
        return error;
    }

    private OpenConnection List(RelayedConnection connection, ulong? session)
    {
        var (relayed, bytes) = (connection.Relayed, connection.Bytes);
        if (session is not null)
            relayed.Watch?.IdentifySession(session.Value);
        var listed = open.Add(connection.Upstream.EndpointId, relayed.Caller, () => (bytes.There, bytes.Back), session ?? 0);
        listed.PassesOnlyThisNode = session is null && connection.Upstream.Proximity == Proximity.Here;
        return listed;
    }

    private void CountOut(in RelayedStream relayed, SpliceBytes bytes, ProxyError error)
    {
        var (upstream, permit) = (relayed.Connected.Upstream!, relayed.Permit);
        if (relayed.Link is not { IsShared: true })
            upstream.EndRequest();
        permit.Exit();
        if (relayed is { Link: null, Caller.Session: not { IsResume: true } })
            _probes.Record(relayed.Endpoint!, upstream.TakesDestinations, relayed.Caller.Destination, bytes);
        relayed.Watch?.AddIn(bytes.There);
        relayed.Watch?.AddOut(bytes.Back);
        relayed.Watch?.End(upstream.EndpointId, status: 0, error);
    }

    [LoggerMessage(2401, LogLevel.Debug, "A connection to {Endpoint} was aborted: {Reason}")]
    private partial void LogBroken(string endpoint, StreamError reason);
}
