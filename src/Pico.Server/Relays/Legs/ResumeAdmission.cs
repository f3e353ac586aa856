using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Limits.Memory;
using Pico.Server.Observing;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Requests;
using Pico.Server.Relays.Outcomes;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Metrics;
using Pico.Server.Upstreams.Opening;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Sessions;

namespace Pico.Server.Relays.Legs;

/// <summary>
/// Admits a session's next leg at its client's node (docs/contributing/protocol.md, section 8). A first leg is admitted like any connection. A resume takes
/// these steps:
/// <code>
///   OPEN ─1▶ check the tokens ─2▶ ask the session's agent ─3▶ count against limits, without refusing ─▶ the relay checks access, as for any open stream
/// </code>
/// Of all limits, only the server's memory refuses it.
/// Only the agent can tell the session's client from a stranger. So a refusal by an access rule is sent after the agent's ACCEPT, unless the client may know of
/// the endpoint anyway. Either way the agent is notified, and closes its connection to the service at once. No data passes.
/// </summary>
internal sealed class ResumeAdmission(
    RequestGate gate, ClientAccess access, ResumeConnector connector, IOtherNodes others, RouteTable routes, RequestObserver observer, TcpOutcomes outcomes)
{
    /// <summary>Returns the stream to the agent for a resume by <paramref name="caller"/>, or null after refusing <paramref name="stream"/>.</summary>
    public async Task<RelayedStream?> ConnectAsync(TunnelStream stream, string endpointId, TcpCaller caller, FailedResumes failures)
    {
        var ticket = caller.Session!;
        var client = caller.Admitted;
        if (failures.IsPaused(ticket.Agent))
        {
            Refuse(stream, ticket, StreamError.TooManyStreams, "too many recent attempts to resume have failed");
            return null;
        }

        if (!EndpointId.TryNormalize(endpointId, out var id) || SessionNote.Read(ticket.FirstToken) is not { } note)
        {
            Refuse(stream, ticket, StreamError.UnknownSession);
            return null;
        }

        // A withdrawal is final, and this node would only be guessing. The forwarder tries another.
        if (client.IsAccount && access.Streams.LacksClientsOf(id))
        {
            Refuse(stream, ticket, StreamError.UnknownEndpoint);
            return null;
        }

        // A token that does not permit the endpoint does not end the session. The forwarder may get a better token, and may still have a leg.
        var withdrawal = FindWithdrawalToTell(id, client, note); // 1
        var lacksPermission = withdrawal is null && !PassesPort(id, caller);
        if (lacksPermission || (ticket.IsMove && FailsOnlyByNewToken(id, client, note)))
        {
            Refuse(stream, ticket, StreamError.UnknownEndpoint);
            return null;
        }

        var onward = ticket with { Secret = SessionNote.Seal(ticket.Secret, id, caller, ticket.FirstToken.Span), FirstToken = RelayedClient.Write(client, id) };
        var asking = new StreamClient(Address: null, caller.Destination) { Session = onward };
        if (withdrawal is not null)
        {
            failures.Record(ticket.Agent);
            Refuse(stream, ticket, EndCauses.ToStreamError(withdrawal.Cause), withdrawal.Reason);
            RecordWithdrawal(id, caller, withdrawal.Cause);
            await NotifyAgentAsync(id, asking, client, withdrawal.Cause);
            return null;
        }

        // The forwarder tries another server. A reset only ends its session, which frees memory.
        routes.TryRoute(id, out var endpoint);
        if (!access.Sites.TryAdmitResume(endpoint, out var reservation) && !ticket.IsReset)
        {
            Refuse(stream, ticket, StreamError.TooManyStreams);
            return null;
        }

        var (connected, refusal) = await connector.TryAsync(stream, id, asking, client, others); // 2
        if (!connected.IsConnected)
        {
            reservation.Release();
            failures.Record(ticket.Agent);
            Refuse(stream, ticket, refusal);
            if (EndCauses.Of(refusal) is not EndCause.None and var cause)
                RecordWithdrawal(id, caller, cause);
            return null;
        }

        return CountIn(id, caller, connected, reservation) with { IdleTimeout = note.IdleTimeout, Client = client, FirstToken = note.Token }; // 3
    }

    /// <summary>Counts the sessions that <paramref name="caller"/> has lost for good, if it may use their endpoint.</summary>
    public void RecordLost(CutNotice lost, TcpCaller caller)
    {
        if (lost.Cause is not (CutCause.AgentLost or CutCause.NodeLost))
            return; // only nodes may report the other causes
        var (id, client) = (lost.EndpointId, caller.Admitted);
        var mayReach = !routes.TryRoute(id, out var endpoint) || client.MayReach(id, endpoint.Policy);
        if (PassesPort(id, caller) && !connector.IsStranger(client, id) && mayReach)
            outcomes.RecordNotice(lost);
    }

    // A resume needs no route. Without one, only the allowlist of a record or a PicoEndpoint is known.
    private bool PassesPort(string endpointId, TcpCaller caller)
    {
        if (caller.Token?.Endpoints.Permit(endpointId) == true)
            return true;
        var policy = routes.TryRoute(endpointId, out var endpoint) ? endpoint.Policy : routes.Catalog.Find(endpointId).Policy;
        return Admission.PassesPort(gate.FactsOf(caller.Context, caller.Admitted, endpointId, endpoint, policy, ProxyError.None));
    }

    /// <summary>
    /// True if the client's new token is refused while the token that opened the session is not withdrawn.
    /// A move (a switch away from a working leg) then must not reach the agent, which would drop the current leg that an earlier token still permits.
    /// </summary>
    private bool FailsOnlyByNewToken(string endpointId, AdmittedClient client, SessionNote note)
    {
        if (client.Token is not { } token || note.Token is not { } first)
            return false;
        if (token.Fingerprint == first.Fingerprint || access.Streams.FindWithdrawal(first) is not null)
            return false;
        return access.Streams.FindWithdrawal(token) is not null
            || IsForToken(access.Streams.TermsOf(endpointId).FindRefusal(client, endpointId))
            || (routes.TryRoute(endpointId, out var endpoint) && IsForToken(client.FindRefusal(endpointId, endpoint.Policy.Access, endpoint.Policy.IsHidden)));

        static bool IsForToken(AccessRefusal refusal) => refusal is AccessRefusal.Private or AccessRefusal.Token;
    }

    // Returns why access was withdrawn, if the client may be told. The result reveals that an endpoint exists only if the token lists its exact ID.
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

    private async Task NotifyAgentAsync(string endpointId, StreamClient asking, AdmittedClient client, EndCause cause)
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
            StreamError.UnknownSession => (ResumeOutcome.Unknown, "its agent cannot resume it"),
            StreamError.SessionBehind => (ResumeOutcome.Behind, "the data in flight exceeds the resume buffer"),
            StreamError.AccessWithdrawn => (ResumeOutcome.Withdrawn, "its access was revoked"),
            StreamError.CustomerSuspended => (ResumeOutcome.Withdrawn, Withdrawal.Suspended.Reason),
            StreamError.OtherAgent => (ResumeOutcome.NoAgent, SessionRules.Of(refusal).Reason),
            StreamError.Draining => (ResumeOutcome.Draining, "the server is draining"),
            StreamError.TooManyStreams => (ResumeOutcome.Limited, "a server on its route has no memory left for it"),
            _ => (ResumeOutcome.NoAgent, "there is no route to its agent"),
        };
        if (!ticket.IsReset) // such a ticket only confirms that the client reset its connection, so it is not counted as a resume
            observer.Metrics.Resumed(outcome);
        stream.Refuse(refusal, reason ?? message);
    }

    // Only withdrawals are logged. Other refusals repeat until the session has a leg, and would flood the access log.
    private void RecordWithdrawal(string endpointId, TcpCaller caller, EndCause cause)
    {
        var watch = caller.Observe(observer);
        watch?.IdentifySession(caller.Session!.Number);
        watch?.Explain(cause);
        watch?.End(endpointId, status: 0, ProxyError.EndpointNotPermitted);
    }

    private RelayedStream CountIn(string endpointId, TcpCaller caller, ConnectResult connected, MemoryCharge reservation)
    {
        routes.TryRoute(endpointId, out var endpoint);
        var permit = access.Limits.CountIn(endpoint, caller.Connection, caller.Address, ClientAccess.LimitOf(caller.Token));
        permit.Occupy(use: null, endpointId, reservation);
        connected.Stream!.Traffic = observer.Metrics.TrafficOf(endpointId);
        var watch = caller.Observe(observer);
        watch?.BeginConnectionSpan(endpointId, "tcp " + endpointId, caller.Address);
        watch?.Connected(connected.Upstream!, isReused: false);
        return new(connected, permit, ProxyError.None, "", endpoint, watch, Caller: caller)
        {
            CountInAgain = TcpAdmission.PrepareCountIn(access.Limits, endpoint, caller),
        };
    }
}
