using System.Net;
using Pico.Model;
using Pico.Server.Auth;
using Pico.Server.Auth.Catalog;
using Pico.Server.Limits;
using Pico.Server.Node;
using Pico.Server.Tls;
using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Tunnels;

/// <summary>Which agents this node takes a tunnel from, and how much goes into one.</summary>
internal sealed class TunnelAdmission(
    NodeIdentity node, NodeLifecycle lifecycle, UpstreamOptions options, ITunnelPlacement placement, RegistrationRule rule, LimitMetrics metrics,
    TimeProvider time)
{
    /// <summary>So many refusals are told in a second, and logged: agents ask again and again, and strangers as often as they like.</summary>
    public const int RefusalsToldPerSecond = 5;

    /// <summary>How long a registration waits for its ID to be recorded. The agent makes no other change meanwhile, and asks again after a refusal.</summary>
    private static readonly TimeSpan RecordTimeout = TimeSpan.FromSeconds(5);

    private static readonly Task<string?> NeedsNoRecord = Task.FromResult<string?>(null);

    private readonly Rate _refusalsTold = Rate.PerSecond(RefusalsToldPerSecond, time)!;
    private long _toldUntil; // of that rate
    private int _untold;
    private readonly Lock _counting = new();
    private readonly Dictionary<string, (int All, int Dry)> _byToken = new(StringComparer.Ordinal); // under _counting
    private readonly WaitingTunnels<TunnelRecord> _waiting = new( // under _counting
        static tunnel => tunnel.Token.Identity, static tunnel => tunnel.Connection is { StreamCount: 0, IsResuming: true });
    private int _count; // under _counting
    private readonly long[] _refusals = new long[(int)TunnelError.HandshakeTimeout + 1]; // by reason

    /// <summary>Raised when a tunnel or registration is refused: always for a customer's secret or a workload cluster's token, else within the rate.</summary>
    public event Action<AgentRefusal>? Refused;

    /// <summary>Why nothing new is taken while the node drains.</summary>
    public string Draining => $"Server {node.Id} is draining.";

    /// <summary>This node.</summary>
    public NodeIdentity Node => node;

    /// <summary>True once the node drains.</summary>
    public bool IsDraining => lifecycle.IsDraining;

    /// <inheritdoc cref="ITunnelPlacement.WhenJoined"/>
    public Task WhenJoined => placement.WhenJoined;

    /// <summary>How many streams one tunnel may have.</summary>
    public StreamCap Streams { get; } = new(options.Limits.StreamsPerTunnel, metrics);

    /// <summary>The tunnels that have begun, by site. Dry ones are left out.</summary>
    public SiteTunnels Sites { get; } = new(options.MaxTunnels, metrics);

    /// <summary>The reasons for which agents were not admitted, and how often so far.</summary>
    public IEnumerable<(TunnelError Reason, long Count)> Refusals => _refusals.Select(static (count, reason) => ((TunnelError)reason, count)).Where(static r => r.count > 0);

    /// <summary>True if <paramref name="agent"/> is to be told that this node is alone. A node that is not ready may be about to meet others.</summary>
    public bool IsAloneFor(TunnelHello agent) => agent.AcceptsLoneNode && lifecycle.IsReady && !WhenJoined.IsCompleted;

    /// <summary>Null to admit <paramref name="agent"/>, which is counted then until <see cref="Leave"/>; else the reason not to.</summary>
    public TunnelEnd? Judge(TunnelHello agent, VerifiedToken token)
    {
        var refusal = Find(agent, token, out var displaced);
        displaced?.End(TunnelError.TooManyTunnels, ExplainDisplacement(displaced));
        if (refusal is not null)
            CountRefusal(refusal.Error);
        return refusal;
    }

    /// <summary>Adds one to <see cref="Refusals"/>.</summary>
    public void CountRefusal(TunnelError reason) => Interlocked.Increment(ref _refusals[(int)reason]);

    /// <summary>An admitted agent's tunnel is over.</summary>
    public void Leave(TunnelHello agent, VerifiedToken token)
    {
        lock (_counting)
        {
            _count--;
            Count(token, agent, -1);
        }
    }

    /// <summary>True if the tunnel of <paramref name="agent"/> takes renewed credentials. Only a new handshake checks a client certificate again.</summary>
    public bool TakesRenewals(TunnelHello agent) => !agent.IsDry && options.Tls.EffectiveClientAuth == TlsClientAuth.Off;

    /// <summary>
    /// Gives <paramref name="tunnel"/> the token <paramref name="renewed"/>, and moves its count, in one step. Returns null, or why there is no room.
    /// With <paramref name="isDry"/>, it changes nothing.
    /// </summary>
    public string? Renew(TunnelRecord tunnel, VerifiedToken renewed, bool isDry)
    {
        var agent = tunnel.Connection.Remote;
        var most = options.Limits.TunnelsPerToken;
        lock (_counting)
        {
            // The dry tunnel on which the agent has just tried this token may still be closing, and must not take the place.
            var (all, dry) = _byToken.GetValueOrDefault(renewed.Identity);
            if (most != 0 && renewed.Identity != tunnel.Token.Identity && all - dry >= most)
            {
                metrics.Hit(Limit.TunnelsPerToken, agent.Name);
                return $"the new token has reached upstream.max-tunnels-per-token ({most})";
            }

            if (isDry)
                return null;
            var isWaiting = _waiting.Remove(tunnel);
            Count(tunnel.Token, agent, -1);
            tunnel.Token = renewed;
            Count(renewed, agent, +1);
            if (isWaiting)
                _waiting.Add(tunnel);
            return null;
        }
    }

    /// <summary>A tunnel has lost its connection. Until <see cref="EndWait"/> it yields its place at a limit, unless it has streams.</summary>
    public void BeginWait(TunnelRecord tunnel)
    {
        lock (_counting)
            _waiting.Add(tunnel);
    }

    /// <summary>A tunnel was resumed, or is over.</summary>
    public void EndWait(TunnelRecord tunnel)
    {
        lock (_counting)
            _waiting.Remove(tunnel);
    }

    /// <summary>Null if <paramref name="tunnel"/> may have one more endpoint, and that one, else the reason.</summary>
    public string? JudgeRegistration(TunnelRecord tunnel, string endpointId, EndpointProtocol protocol)
    {
        if (AuthorizeOwner(tunnel, endpointId, protocol) is { } refusal)
            return refusal;
        var most = options.Limits.EndpointsPerTunnel;
        // An agent registers an endpoint anew before it withdraws the former registration.
        if (most == 0 || tunnel.Upstreams.Count < most || tunnel.Upstreams.Count(u => u.Value.EndpointId == endpointId) == 1)
            return null;
        metrics.Hit(Limit.EndpointsPerTunnel, tunnel.Connection.Remote.Name);
        return $"The tunnel has reached its limit of {most} endpoints.";
    }

    /// <summary>Records a new ID before it is registered. Gives the refusal, or null if the registration is to be judged now. A known ID never waits.</summary>
    public Task<string?> RecordAsync(TunnelRecord tunnel, string endpointId, EndpointProtocol protocol)
    {
        if (!NeedsRecord(tunnel, endpointId))
            return NeedsNoRecord;
        if (JudgeRegistration(tunnel, endpointId, protocol) is not { } refusal)
            return AwaitRecordAsync(endpointId, rule.RecordAsync(tunnel.Token, endpointId));
        rule.RecordClaim(endpointId);
        return Task.FromResult<string?>(refusal);
    }

    /// <summary>Null if the agent of <paramref name="tunnel"/> may have that endpoint at this moment, else the reason.</summary>
    public string? AuthorizeOwner(TunnelRecord tunnel, string endpointId, EndpointProtocol protocol) => rule.Authorize(tunnel.Token, endpointId, protocol);

    /// <summary>Null if <paramref name="upstream"/> may stay registered, else the reason. This binds it to its item, and records its ID if need be.</summary>
    public string? JudgeAgain(TunnelRecord tunnel, LocalUpstream upstream)
    {
        var hasLostRule = upstream.HasLostRule(isReserved: false);
        var refusal = AuthorizeOwner(tunnel, upstream.EndpointId, upstream.Protocol);
        if (refusal is null && NeedsRecord(tunnel, upstream.EndpointId))
            rule.RecordAdmitted(tunnel.Token, upstream.EndpointId);
        if (refusal is not null || !hasLostRule)
            return refusal;
        return $"endpoint_not_permitted: PicoWorkloadCluster {tunnel.Token.Issuer} no longer has the item or rule that permitted {upstream.EndpointId}";
    }

    /// <summary>
    /// Raises <see cref="Refused"/> and returns the number of refusals suppressed since the last one. Above <see cref="RefusalsToldPerSecond"/> it
    /// returns null, and the caller must not log.
    /// </summary>
    public int? TellRefused(string who, string why, IEnumerable<string>? endpoints, VerifiedToken? token, string address, TunnelRecord? tunnel = null)
    {
        var hasSecret = token is { Customer.Length: > 0 };
        var customer = hasSecret ? token!.Customer : rule.FindCustomer(token, endpoints);
        var refusal = new AgentRefusal(who, why, endpoints, customer ?? "", address)
        {
            Permitted = token?.Endpoints.Items,
            Issuer = token?.Issuer ?? "",
            IsOfWorkloadCluster = token is { IsOfWorkloadCluster: true },
            Tunnel = tunnel,
        };
        if (!_refusalsTold.TryTake(ref _toldUntil, time.GetTimestamp()))
        {
            Interlocked.Increment(ref _untold);
            if (hasSecret || refusal.IsOfWorkloadCluster)
                Refused?.Invoke(refusal with { Untold = null });
            return null;
        }

        var untold = Interlocked.Exchange(ref _untold, 0);
        Refused?.Invoke(refusal with { Untold = untold });
        return untold;
    }

    /// <summary>The same for a registration of <paramref name="endpointId"/> that was refused or ended.</summary>
    public int? TellRefused(TunnelRecord tunnel, string endpointId, string why)
    {
        var address = IPEndPoint.TryParse(tunnel.Connection.RemoteAddress, out var peer) ? $"{peer.Address}" : "";
        return TellRefused(tunnel.Connection.Remote.Name, why, EndpointId.IsValid(endpointId) ? [endpointId] : [], tunnel.Token, address, tunnel);
    }

    // A check leaves no entry. Any agent can give itself a check's name, so the record still judges it.
    private bool NeedsRecord(TunnelRecord tunnel, string endpointId) =>
        tunnel.Connection.Remote is { IsDry: false, Name: not CheckEndpoint.Name } && rule.IsUnrecorded(tunnel.Token, endpointId);

    private async Task<string?> AwaitRecordAsync(string endpointId, Task<string?> recording)
    {
        try
        {
            return await recording.WaitAsync(RecordTimeout, time) is { } obstacle ? RegistrationRule.ExplainUnrecorded(endpointId, obstacle) : null;
        }
        catch (TimeoutException)
        {
            return RegistrationRule.ExplainUnrecorded(endpointId, $"the API server has not confirmed it within {RecordTimeout.TotalSeconds} s");
        }
    }

    private TunnelEnd? Find(TunnelHello agent, VerifiedToken token, out TunnelRecord? displaced)
    {
        displaced = null;
        if (lifecycle.IsDraining)
            return new TunnelEnd(TunnelError.Draining, Draining);
        if (!agent.AcceptsDuplicate && agent.HeldNodes.Contains(node.Id, StringComparer.Ordinal))
            return new TunnelEnd(TunnelError.Duplicate, $"The agent already has a tunnel to server {node.Id}.");
        if (agent.IsMoving && !placement.HasRoom)
            return new TunnelEnd(TunnelError.Rebalance, $"Server {node.Id} has more tunnels than its peers.");

        lock (_counting)
        {
            var byToken = _byToken.GetValueOrDefault(token.Identity).All;
            var isNodeFull = options.MaxTunnels != 0 && _count >= options.MaxTunnels;
            // Where no token is asked for, all agents have the same.
            var isTokenFull = options.Limits.TunnelsPerToken != 0 && token != VerifiedToken.Anonymous && byToken >= options.Limits.TunnelsPerToken;
            // The displaced tunnel must end: if it only did not count, its resume would exceed the limit.
            if ((isNodeFull || isTokenFull) && !agent.IsDry)
                displaced = _waiting.TakeIdle(token.Identity) ?? (isTokenFull ? null : _waiting.TakeIdle(null));
            if (isNodeFull && !isTokenFull && agent is { IsDry: false, IsMoving: false })
                displaced ??= Sites.TakeIdle(token.Site, SiteTunnels.IsSpare(agent));
            if (isNodeFull && displaced is null)
                return Full(Limit.Tunnels, agent, token, $"Server {node.Id} has reached its limit of {options.MaxTunnels} tunnels.");
            if (isTokenFull && displaced is null)
                return Full(Limit.TunnelsPerToken, agent, token, $"Server {node.Id} has reached its limit of {byToken} tunnels for this token.");
            Count(token, agent, +1);
            _count++;
            return null;
        }
    }

    private string ExplainDisplacement(TunnelRecord tunnel) => tunnel.IsDisplaced
        ? $"Server {node.Id} has reached its limit of {options.MaxTunnels} tunnels, and this agent's site has over half of them. "
            + "This idle tunnel was closed to make room for another site's."
        : "The tunnel was disconnected and had no streams, so it was closed to make room for a new tunnel.";

    // The caller holds _counting.
    private void Count(VerifiedToken token, TunnelHello agent, int change)
    {
        var (all, dry) = _byToken.GetValueOrDefault(token.Identity);
        if (all + change == 0)
            _byToken.Remove(token.Identity);
        else
            _byToken[token.Identity] = (all + change, agent.IsDry ? dry + change : dry);
    }

    private TunnelEnd Full(Limit limit, TunnelHello agent, VerifiedToken token, string message)
    {
        metrics.Hit(limit, agent.Name);
        TellRefused(agent.Name, message, token.Endpoints.Items, token, address: "");
        return new TunnelEnd(TunnelError.TooManyTunnels, message);
    }
}
