using Microsoft.Extensions.Logging;
using Pico.Core.Endpoints;
using Pico.Server.Auth.Catalog;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Policies;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Tunnels;

/// <summary>
/// What an agent asks of this node on one tunnel: registrations become upstreams in the route table, and leave it again. Called by the
/// tunnel's reader, one call at a time; <see cref="Attach"/> comes before the first, <see cref="End"/> after the last.
/// </summary>
internal sealed partial class AgentTunnelHandler(
    RouteTable routes, TunnelAdmission admission, PolicyWarnings warnings, OpenStreams streams, TimeProvider time, ILogger<AgentTunnelHandler> logger)
    : ITunnelHandler
{
    /// <summary>How often a successor is looked for. Before the first look the gossip has told that the agent leaves its other nodes too.</summary>
    private static readonly TimeSpan SuccessorInterval = TimeSpan.FromSeconds(1.5);

    /// <summary>How long a dry tunnel may last. It is in no list, so nothing else would end it.</summary>
    private static readonly TimeSpan LongestCheck = TimeSpan.FromMinutes(1);

    private TunnelRecord? _tunnel;
    private volatile DeferredRegistrations? _deferred; // made by the reader, for the first new ID
    private TunnelAccess? _access;
    private volatile bool _ended;

    /// <summary>Says which tunnel this is, before it starts.</summary>
    public void Attach(TunnelRecord tunnel, TunnelAccess access)
    {
        _tunnel = tunnel;
        _access = access;
        if (tunnel.Connection.Remote.IsDry)
            tunnel.Connection.Own(EndCheckAsync(tunnel), "limiting a check's time");
    }

    /// <inheritdoc/>
    public void OnOpen(TunnelStream stream, StreamOpen open) =>
        stream.Refuse(StreamError.ProtocolError, "Agents cannot open streams on this port; clients use /pico/v1/forward on the proxy port.");

    /// <inheritdoc/>
    public void OnRegister(TunnelConnection tunnel, Registration registration)
    {
        var endpointId = registration.EndpointId;
        var mayRecord = _tunnel is not null && EndpointId.IsValid(endpointId) && JudgeByGossip(endpointId) is null;
        var recording = mayRecord ? admission.RecordAsync(_tunnel!, endpointId, registration.Protocol) : null;
        if (recording is { IsCompletedSuccessfully: false })
            (_deferred ??= new(tunnel)).Add(registration.Id, recording, refusal => Answer(tunnel, registration, refusal));
        else
            Answer(tunnel, registration, recording?.Result);
    }

    private void Answer(TunnelConnection tunnel, Registration registration, string? refusal)
    {
        var isValid = EndpointPolicy.TryParse(registration.Policy, out var policy, out var wrong);
        refusal ??= isValid ? Register(tunnel, registration, policy) : $"{wrong}.";
        if (registration.IsLeaving)
        {
            tunnel.AnswerRegistration(registration.Id, refusal);
            if (refusal is null)
                tunnel.Own(EndWhenReplacedAsync(_tunnel!, registration.Id), "waiting for an agent's successor");
            return;
        }

        var warning = refusal is null ? warnings.Of(registration.EndpointId, policy) : null;
        tunnel.AnswerRegistration(registration.Id, refusal, warning);
        if (warning is not null)
            LogWarned(tunnel.Remote.Name, tunnel.Remote.Id, warning);
        if (refusal is null)
        {
            if (!tunnel.Remote.IsDry && registration.Updates == 0)
                LogRegistered(tunnel.Remote.Name, tunnel.Remote.Id, registration.EndpointId, registration.Protocol);
            return;
        }

        var why = $"The endpoint '{registration.EndpointId}' was not registered: {refusal}";
        if (admission.TellRefused(_tunnel!, registration.EndpointId, why) is { } untold)
            LogRefused(tunnel.Remote.Name, tunnel.Remote.Id, registration.EndpointId, refusal, untold);
    }

    /// <inheritdoc/>
    public void OnDeregister(TunnelConnection tunnel, uint registrationId)
    {
        _deferred?.Cancel(registrationId);
        if (_tunnel is null || !_tunnel.Upstreams.TryRemove(registrationId, out var upstream))
            return;

        routes.Withdraw(upstream);
        LogIfWithdrawn(tunnel, upstream.EndpointId);
    }

    /// <inheritdoc/>
    public void OnRenew(TunnelConnection tunnel, Renewal renewal) => tunnel.Own(_access!.RenewAsync(renewal, MayServe), "renewing a tunnel's token");

    /// <inheritdoc/>
    public void OnGoAway(TunnelConnection tunnel, TunnelError reason, string message)
    {
        var cause = reason == TunnelError.None ? "graceful close" : $"{reason}";
        LogGoAway(tunnel.Remote.Name, tunnel.Remote.Id, cause, message);
        _deferred?.CancelAll();
        WithdrawAll();
        if (message.StartsWith(GoAwayText.Replaced, StringComparison.Ordinal))
            _tunnel?.Moves.Leave();
    }

    /// <inheritdoc/>
    public void OnSilenceChanged(TunnelConnection tunnel, bool isSilent)
    {
        PublishSilence();
        if (isSilent)
            LogSilent(tunnel.Remote.Name, tunnel.Remote.Id, Upstream.SilentAfter.TotalSeconds);
        else
            LogAnswers(tunnel.Remote.Name, tunnel.Remote.Id);
    }

    /// <summary>The tunnel is over, or about to close: nothing can be registered any more. Any thread, repeatedly.</summary>
    public void End()
    {
        _ended = true;
        WithdrawAll();
    }

    private string? Register(TunnelConnection tunnel, Registration registration, EndpointPolicy policy)
    {
        if (_tunnel is null)
            return "The tunnel is not ready.";
        if (!EndpointId.IsValid(registration.EndpointId))
            return $"'{registration.EndpointId}' is not a valid endpoint ID: expected {EndpointId.Rule}.";
        if (!Enum.IsDefined(registration.Protocol))
            return $"This server does not support protocol {(byte)registration.Protocol}.";
        if (registration is { Protocol: EndpointProtocol.Tcp, Reach: EndpointReach.Unknown })
            return "The registration of a TCP endpoint must say whether it leads to one service or takes destinations (field 6).";

        if (policy.Check(isHttp: registration.Protocol != EndpointProtocol.Tcp) is { } misfit)
            return $"{misfit}.";
        if (admission.JudgeRegistration(_tunnel, registration.EndpointId, registration.Protocol) is { } reason)
            return reason;
        if (JudgeByGossip(registration.EndpointId) is { } reserved)
            return reserved;

        var upstream = new LocalUpstream(tunnel, registration, time, admission.Streams, _tunnel.Share)
        {
            Record = _tunnel,
            Policy = ShareWithReplicas(registration.EndpointId, policy),
            Traits = LocalUpstream.TraitsOf(registration, tunnel.Remote),
        };
        if (!_tunnel.Upstreams.TryAdd(registration.Id, upstream))
            return $"Registration {registration.Id} already exists.";

        if (tunnel.Remote.IsDry)
            return routes.FindConflict(upstream);

        var refusal = _ended ? "The tunnel is closing." : TryUpdate(_tunnel, registration, ref upstream) ? null : routes.Add(upstream);
        if (refusal is not null)
            _tunnel.Upstreams.TryRemove(registration.Id, out _);
        else if (_ended)
            WithdrawAll(); // just now
        else
            refusal = JudgeAgain(_tunnel, registration.Id, upstream);
        if (refusal is null)
            streams.ApplyAgentAccess(upstream);
        return refusal;
    }

    // The former upstream takes the new one's place, so that it keeps its idle streams and its clients' logins.
    private bool TryUpdate(TunnelRecord tunnel, Registration registration, ref LocalUpstream upstream)
    {
        if (registration.Updates == registration.Id || tunnel.Upstreams.GetValueOrDefault(registration.Updates) is not LocalUpstream former)
            return false;
        if (TermsOf(former) != TermsOf(upstream) || !tunnel.Upstreams.TryRemove(registration.Updates, out _))
            return false;
        tunnel.Upstreams[registration.Id] = former;
        upstream = former;
        routes.Update(former, registration);
        return true;

        static (string, EndpointProtocol, EndpointPolicy, UpstreamTraits) TermsOf(Upstream each) => (each.EndpointId, each.Protocol, each.Policy, each.Traits);
    }

    // Each change of an endpoint compares the policies of all its upstreams, which is quick only if they are one object.
    private EndpointPolicy ShareWithReplicas(string endpointId, EndpointPolicy policy) =>
        routes.TryGet(endpointId, out var endpoint) && endpoint.Upstreams is [var first, ..] && first.Policy == policy ? first.Policy : policy;

    // A node that has no records yet still learns from the gossip that the ID is a customer's.
    private string? JudgeByGossip(string endpointId) =>
        routes.TryGet(endpointId, out var endpoint) && endpoint.Policy.IsPrivate ? RegistrationRule.AuthorizeAtReservedId(_tunnel!.Token, endpointId) : null;

    private bool MayServe(Upstream upstream) =>
        admission.AuthorizeOwner(_tunnel!, upstream.EndpointId, upstream.Protocol) is null && JudgeByGossip(upstream.EndpointId) is null;

    // The owner may have changed just now, when whoever ends the registrations of others could not see this one yet.
    private string? JudgeAgain(TunnelRecord tunnel, uint id, LocalUpstream upstream)
    {
        var reason = admission.JudgeAgain(tunnel, upstream);
        if (upstream.IsBound)
            routes.Reconsider(upstream.EndpointId, upstream); // it may have been bound only after it was added
        if (reason is null || !tunnel.Upstreams.TryRemove(id, out _))
            return null;
        routes.Withdraw(upstream);
        return reason;
    }

    private async Task EndCheckAsync(TunnelRecord tunnel)
    {
        Task ended = tunnel.Connection.Completion;
        await ended.WaitAsync(LongestCheck, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!ended.IsCompleted)
            tunnel.End(TunnelError.HandshakeTimeout, $"A tunnel opened by the 'check' command is closed after {LongestCheck.TotalSeconds} s.");
    }

    // So an agent that stops learns whether anybody waits for its end.
    private async Task EndWhenReplacedAsync(TunnelRecord tunnel, uint id)
    {
        while (tunnel.Upstreams.TryGetValue(id, out var leaving))
        {
            await Task.Delay(SuccessorInterval, time);
            if (!HasSuccessor(leaving) || !tunnel.Upstreams.TryRemove(id, out _))
                continue;
            routes.Withdraw(leaving);
            LogIfWithdrawn(tunnel.Connection, leaving.EndpointId);
            tunnel.Connection.EndRegistration(id, "Another agent serves the endpoint.");
        }
    }

    private bool HasSuccessor(Upstream leaving)
    {
        foreach (var upstream in routes.TryGet(leaving.EndpointId, out var endpoint) ? endpoint.Upstreams : [])
        {
            if (upstream is { IsLeaving: false, IsSilent: false, IsOpen: true } && upstream.AgentId != leaving.AgentId)
                return true;
        }

        return false;
    }

    // An agent that drains, or changes an endpoint, registers it again before it removes the old registration.
    private void LogIfWithdrawn(TunnelConnection tunnel, string endpointId)
    {
        foreach (var upstream in routes.TryGet(endpointId, out var endpoint) ? endpoint.Upstreams : [])
        {
            if (upstream is LocalUpstream local && local.Tunnel == tunnel)
                return;
        }

        LogDeregistered(tunnel.Remote.Name, tunnel.Remote.Id, endpointId);
    }

    private void WithdrawAll()
    {
        if (_tunnel is null)
            return;

        foreach (var (id, upstream) in _tunnel.Upstreams)
        {
            if (_tunnel.Upstreams.TryRemove(id, out _))
                routes.Withdraw(upstream);
        }
    }

    [LoggerMessage(2301, LogLevel.Information, "Agent {Agent} ({AgentId}) registered {Endpoint} ({Protocol}).")]
    private partial void LogRegistered(string agent, string agentId, string endpoint, EndpointProtocol protocol);

    [LoggerMessage(2302, LogLevel.Warning,
        "Agent {Agent} ({AgentId}) was not allowed to register {Endpoint} ({Untold} earlier refusals were not logged): {Reason}")]
    private partial void LogRefused(string agent, string agentId, string endpoint, string reason, int untold);

    [LoggerMessage(2303, LogLevel.Information, "Agent {Agent} ({AgentId}) withdrew {Endpoint}.")]
    private partial void LogDeregistered(string agent, string agentId, string endpoint);

    [LoggerMessage(2304, LogLevel.Information, "Agent {Agent} ({AgentId}) is draining a tunnel, which gets no new requests ({Reason}): {Message}")]
    private partial void LogGoAway(string agent, string agentId, string reason, string message);

    [LoggerMessage(2305, LogLevel.Warning, "Agent {Agent} ({AgentId}): {Warning}")]
    private partial void LogWarned(string agent, string agentId, string warning);

    [LoggerMessage(2306, LogLevel.Information,
        "Agent {Agent} ({AgentId}) has not responded for {Seconds} s. It gets only the requests that no other agent can serve.")]
    private partial void LogSilent(string agent, string agentId, double seconds);

    [LoggerMessage(2307, LogLevel.Information, "Agent {Agent} ({AgentId}) is responding again.")]
    private partial void LogAnswers(string agent, string agentId);
}
