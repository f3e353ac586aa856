using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Observing;
using Pico.Server.Proxy.Access;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Legs;
using Pico.Server.Upstreams.Metrics;
using Pico.Server.Upstreams.Tunnels;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Sessions;

namespace Pico.Server.Tcp.Forward;

/// <summary>
/// The client's node of a session (docs/protocol.md, section 8). A first leg is admitted like any connection. A resume takes this way:
/// <code>
///   OPEN ─1▶ what the tokens alone rule out ─2▶ the session's agent ─3▶ judged as an open stream ─4▶ counted in, and never limited ─▶ ACCEPT
/// </code>
/// Only the agent can tell the session's client from a stranger. So a rule's refusal is told after the agent's ACCEPT, unless the client may know of the
/// endpoint anyway. In both cases the agent hears of it too, and closes its connection to the service without waiting. No byte passes.
/// </summary>
internal sealed class ForwardLegs(
    TcpRelay relay, ClientAccess access, ResumeConnector connector, CarriedLegs carried, IOtherNodes others, RouteTable routes, RequestObserver observer)
{
    /// <summary>Runs a first leg that the agent has accepted with a ticket, until it is over.</summary>
    public async Task RunFirstAsync(TunnelStream stream, RelayedStream relayed)
    {
        using var leg = new LegJoin(carried, stream, relayed.Caller.Session!, relayed.Connected, isRelayed: false);
        leg.Watch(access.Streams, relayed.Client);
        await RunAsync(leg, relayed);
    }

    /// <summary>Answers the resume that <paramref name="caller"/> asks for on <paramref name="stream"/>, and runs its leg until that is over.</summary>
    public async Task ResumeAsync(TunnelStream stream, string endpointId, TcpCaller caller, FailedResumes failures)
    {
        var ticket = caller.Session!;
        var client = new AdmittedClient(caller.SureAddress, caller.Token, IsAtOwnPort: false);
        if (failures.IsPaused(ticket.Agent))
        {
            Refuse(stream, ticket, StreamError.TooManyStreams);
            return;
        }

        if (!EndpointId.TryNormalize(endpointId, out var id) || SessionNote.Read(ticket.FirstToken) is not { } note)
        {
            Refuse(stream, ticket, StreamError.UnknownSession);
            return;
        }

        // A token that does not permit the endpoint withdraws nothing: the forwarder may get a better one, and may still have a leg.
        var withdrawal = FindWithdrawalToTell(id, client, note); // 1
        if (withdrawal is null && access.AsksClientsOf(id) && caller.Token?.Endpoints.Permit(id) != true)
        {
            Refuse(stream, ticket, StreamError.UnknownEndpoint);
            return;
        }

        var onward = ticket with { Secret = SessionNote.Seal(ticket.Secret, id, caller, ticket.FirstToken.Span), FirstToken = RelayedClient.Write(client, id) };
        var asking = new StreamClient(Address: null, caller.Destination) { Session = onward };
        if (withdrawal is not null)
        {
            failures.Record(ticket.Agent);
            Refuse(stream, ticket, EndCauses.ToStreamError(withdrawal.Cause), withdrawal.Reason);
            RecordWithdrawal(id, caller, withdrawal.Cause);
            await TellAgentAsync(id, asking, client, withdrawal.Cause);
            return;
        }

        var (connected, refusal) = await carried.Places.TryAsync( // 2
            ticket, stream, () => connector.ConnectAsync(id, asking, client, others, stream.CancelWhenBroken()));
        if (!connected.IsConnected)
        {
            failures.Record(ticket.Agent);
            Refuse(stream, ticket, refusal);
            if (EndCauses.Of(refusal) is not EndCause.None and var cause)
                RecordWithdrawal(id, caller, cause);
            return;
        }

        using var leg = new LegJoin(carried, stream, ticket, connected, isRelayed: false);
        leg.Watch(access.Streams, client, note.Token); // 3
        observer.Metrics.Resumed(leg.Break is null ? ResumeOutcome.Resumed : ResumeOutcome.Withdrawn);
        await RunAsync(leg, CountIn(id, caller, connected) with { IdleTimeout = note.IdleTimeout }); // 4
    }

    /// <summary>Counts the sessions that <paramref name="caller"/> has lost for good, if it may use their endpoint.</summary>
    public void RecordLost(CutNotice lost, TcpCaller caller)
    {
        if (lost.Cause is not (CutCause.AgentLost or CutCause.NodeLost))
            return; // the others are a node's to tell
        var (id, terms) = (lost.EndpointId, access.Streams.TermsOf(lost.EndpointId));
        var client = new AdmittedClient(caller.SureAddress, caller.Token, IsAtOwnPort: false);
        var hasToken = !access.AsksClientsOf(id) || caller.Token?.Endpoints.Permit(id) == true;
        var isAdmitted = !terms.IsClosed && client.FindRefusal(id, terms.Rule, isPrivate: terms.Entry is { IsPublic: false }) == AccessRefusal.None;
        if (hasToken && isAdmitted && (!routes.TryRoute(id, out var endpoint) || client.MayReach(id, endpoint.Policy)))
            relay.Outcomes.RecordNotice(lost);
    }

    private static (ProxyError Error, EndCause Cause) Explain(LegJoin leg) => leg.Break switch
    {
        null => default,
        { Code: StreamError.Moved } => (ProxyError.None, EndCause.Moved),
        { Cause: not EndCause.None and var cause } => (ProxyError.UpstreamUnreachable, cause),
        _ when leg.HasEndedByFarewell() => default,
        { Code: StreamError.PathLost, IsClients: var isClients } when isClients || leg.Upstream.Proximity == Proximity.Here =>
            (ProxyError.UpstreamUnreachable, EndCause.NodeStopped),
        { IsClients: true } => (ProxyError.ClientGone, EndCause.None),
        { Code: StreamError.PathLost or StreamError.PathSilent } => (ProxyError.UpstreamUnreachable, EndCause.NodeLost),
        { Code: StreamError.ServiceReset or StreamError.EndLost } => (ProxyError.UpstreamUnreachable, EndCause.UpstreamReset),
        { Code: var code } => (StreamErrors.OfEnd(code), EndCause.None),
    };

    // Nothing here tells whether an endpoint exists, unless the client's token names it in full.
    private Withdrawal? FindWithdrawalToTell(string endpointId, AdmittedClient client, SessionNote note)
    {
        if ((Find(client.Token) ?? Find(note.Token)) is { } ofToken)
            return ofToken;
        if (client.Token?.Endpoints.Name(endpointId) != true)
            return client.IsAccount ? Withdrawal.Of(AccessRefusal.Unlisted) : null;
        var terms = access.Streams.TermsOf(endpointId);
        return terms.Closure ?? Withdrawal.Of(client.FindRefusal(endpointId, terms.Rule, isPrivate: false));

        Withdrawal? Find(VerifiedToken? token) => token is null ? null : access.Streams.FindWithdrawal(token);
    }

    private async Task TellAgentAsync(string endpointId, StreamClient asking, AdmittedClient client, EndCause cause)
    {
        if (await connector.ConnectAsync(endpointId, asking, client, others, CancellationToken.None) is not { Connected: { IsConnected: true } connected })
            return;
        connected.Stream!.Abort(EndCauses.ToStreamError(cause));
        await connected.Stream.DisposeAsync();
        connected.Upstream!.EndRequest();
    }

    private void Refuse(TunnelStream stream, SessionTicket ticket, StreamError refusal, string? reason = null)
    {
        var (outcome, message) = refusal switch
        {
            StreamError.UnknownSession => (ResumeOutcome.Unknown, "its agent cannot go on with it"),
            StreamError.SessionBehind => (ResumeOutcome.Behind, "more bytes are under way than its ends keep"),
            StreamError.AccessWithdrawn => (ResumeOutcome.Withdrawn, "its access was withdrawn"),
            StreamError.CustomerSuspended => (ResumeOutcome.Withdrawn, Withdrawal.Suspended.Reason),
            StreamError.OtherAgent => (ResumeOutcome.NoAgent, SessionRules.Of(refusal).Reason),
            StreamError.Draining => (ResumeOutcome.Draining, "the node drains"),
            StreamError.TooManyStreams => (ResumeOutcome.Limited, "too many resumes have failed just now"),
            _ => (ResumeOutcome.NoAgent, "no way leads to its agent"),
        };
        if (!ticket.IsReset) // each reset of a client is followed by such a question, which is no resume
            observer.Metrics.Resumed(outcome);
        stream.Refuse(refusal, reason ?? message);
    }

    // Other refusals are repeated until the session has a leg, and would flood the access log.
    private void RecordWithdrawal(string endpointId, TcpCaller caller, EndCause cause)
    {
        var watch = caller.Observe(observer);
        watch?.IdentifySession(caller.Session!.Number);
        watch?.Explain(cause);
        watch?.End(endpointId, status: 0, ProxyError.EndpointNotPermitted);
    }

    private RelayedStream CountIn(string endpointId, TcpCaller caller, ConnectResult connected)
    {
        routes.TryRoute(endpointId, out var endpoint);
        var permit = access.Limits.CountIn(endpoint, caller.Connection, caller.Address, ClientAccess.LimitOf(caller.Token));
        connected.Stream!.Traffic = observer.Metrics.TrafficOf(endpointId);
        var watch = caller.Observe(observer);
        watch?.BeginConnectionSpan(endpointId, "tcp " + endpointId, caller.Address);
        watch?.Connected(connected.Upstream!, isReused: false);
        return new(connected, permit, ProxyError.None, "", endpoint, watch, Caller: caller);
    }

    /// <summary>Null unless the client's token or the endpoint has a limit of its own.</summary>
    private Func<Action>? PrepareCountIn(EndpointUpstreams? endpoint, TcpCaller caller)
    {
        return endpoint?.MaxRequests is null && caller.Token?.MaxStreams is null ? null : CountInAgain;

        Action CountInAgain()
        {
            var permit = access.Limits.CountIn(endpoint, caller.Connection, caller.Address, ClientAccess.LimitOf(caller.Token));
            return () => permit.Exit();
        }
    }

    private async Task RunAsync(LegJoin leg, RelayedStream relayed)
    {
        var (bytes, number) = (leg.Bytes, leg.Answer.Number);
        relayed.Watch?.IdentifySession(number);
        using var last = relayed.Caller.Work?.LastBytes.Add(() => leg.HasLastBytes);
        try
        {
            await using var service = relayed.Connected.Stream;
            using var listed = relay.Connections.Add(leg.Upstream.EndpointId, relayed.Caller, () => (bytes.There, bytes.Back), number);
            await carried.RunAsync(leg, relayed.FirstToken, relayed.IdleTimeout, PrepareCountIn(relayed.Endpoint, relayed.Caller));
        }
        finally
        {
            var (error, cause) = Explain(leg);
            if (error != ProxyError.None)
                relay.Outcomes.RecordLegBreak(leg.Upstream.EndpointId, leg.Break!);
            relayed.Watch?.Explain(cause);
            relay.CountOut(relayed, bytes, error);
        }
    }
}
