using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Gossip;
using Pico.Model;
using Pico.Server.Limits;
using Pico.Server.Limits.Sites;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Opening;
using Pico.Server.Upstreams.Sites;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Cluster.Routes;

/// <summary>
/// Announces this node's routes, and the <c>clients</c> of their records, whenever they change.
/// An endpoint whose keys do not all fit into the gossip waits, and is announced again after later changes.
/// </summary>
internal sealed partial class RoutePublisher
{
    /// <summary>Changes come in floods, and each may make room. So the endpoints that wait are tried once for all changes of this time.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private static readonly int ReserveFrom = SiteRule.ReserveFrom(GossipNode.MaxKeys);

    private readonly RouteTable _routes;
    private readonly OpenStreams _streams;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly SiteSurvey _keys; // under _publishing
    private readonly Lock _publishing = new(); // whoever publishes last has looked last
    private readonly Dictionary<string, HashSet<ulong>> _ofAgents = []; // the agents that have a key, by endpoint; under _publishing
    private readonly HashSet<string> _waiting = []; // under _publishing
    private GossipNode? _gossip; // under _publishing
    private bool _isRetryDue; // under _publishing
    private LogThrottle _waitLog;

    public RoutePublisher(RouteTable routes, OpenStreams streams, TimeProvider time, ILogger<RoutePublisher> logger)
    {
        (_routes, _streams, _time, _logger) = (routes, streams, time, logger);
        _keys = new(routes, CountKeys, time);
    }

    /// <summary>Begins to publish.</summary>
    public void Start(GossipNode gossip)
    {
        lock (_publishing)
            _gossip = gossip;
        _routes.ChangedHere += Publish;
        foreach (var endpoint in _routes.Endpoints)
            Publish(endpoint.EndpointId, only: null);
    }

    /// <summary>Publishes nothing more.</summary>
    public void Stop()
    {
        _routes.ChangedHere -= Publish;
        lock (_publishing)
            _gossip = null;
    }

    /// <summary>The endpoints that wait for room; null if there are none.</summary>
    public UnannouncedRoutes? Report()
    {
        lock (_publishing)
            return _waiting.Count == 0 ? null : new(_waiting.Count, _waiting.First(), FindLargestSite());
    }

    private void Publish(string endpointId, Upstream? only)
    {
        lock (_publishing)
        {
            Announce(endpointId, only);
            if (_waiting.Count == 0 || _isRetryDue)
                return;
            _isRetryDue = true;
        }

        ProcessLoop.Start("announcing routes", RetryAsync, _time, CancellationToken.None);
    }

    private async Task RetryAsync()
    {
        await Task.Delay(RetryDelay, _time).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        string[] waiting;
        lock (_publishing)
        {
            _isRetryDue = false;
            waiting = [.. _waiting];
        }

        foreach (var endpointId in waiting)
        {
            lock (_publishing)
            {
                if (_gossip?.KeyCount < FindKeyLimit(endpointId))
                    Announce(endpointId, only: null);
            }
        }
    }

    // Publish additions before removals, so that other nodes always have a route, and no route without its clients. The caller holds the lock.
    private void Announce(string endpointId, Upstream? only)
    {
        if (_gossip is not { } gossip)
            return;
        var all = _routes.TryGet(endpointId, out var endpoint) ? endpoint.Upstreams : [];
        var here = all[..UpstreamChoice.CountWithin(all, Proximity.Here)];
        var isByAgent = !here.IsEmpty && NeedsRoutesByAgent(endpoint!, here);
        var announced = _ofAgents.GetValueOrDefault(endpointId);

        // An agent's route depends on no other agent, so a replica that comes or goes leaves the others' keys alone.
        var onlyAgent = isByAgent && announced is not null ? only?.AgentKey : null;
        var agents = isByAgent ? GroupByAgent(here, onlyAgent) : [];
        var concerned = onlyAgent is { } changed ? [changed] : announced ?? [];
        ulong[] gone = [.. concerned.Where(agent => !agents.ContainsKey(agent))];

        var clients = ServesAccounts(here) && _streams.ClientsOf(endpointId) is { Count: > 0 } items ? ClientHashes.Of(items) : null;
        var fits = clients is null || TrySet(ClientsKey.Of(endpointId), clients.Value);
        foreach (var (agent, upstreams) in agents)
        {
            if (TrySet(KeyOf(endpointId, agent), RouteOf([.. upstreams], endpoint!.Withdrawals).Encode()))
                (announced ??= _ofAgents[endpointId] = []).Add(agent);
            else
                fits = false;
        }

        announced?.ExceptWith(gone);
        var hasAgentKeys = announced is { Count: > 0 };
        if (here.IsEmpty)
        {
            gossip.Remove(endpointId);
        }
        else
        {
            var route = RouteOf(here, endpoint!.Withdrawals) with { IsByAgent = hasAgentKeys, SoleAgent = SoleAgentOf(here) };
            fits &= TrySet(endpointId, route.Encode());
        }

        foreach (var agent in gone)
            gossip.Remove(KeyOf(endpointId, agent));
        if (!hasAgentKeys)
            _ofAgents.Remove(endpointId);
        if (clients is null && _streams.AdmitsAccounts)
            gossip.Remove(ClientsKey.Of(endpointId));

        if (!fits)
            RecordWaiting(endpointId);
        else if (onlyAgent is null)
            _waiting.Remove(endpointId);

        bool TrySet(string key, ReadOnlySpan<byte> value) => gossip.TrySet(key, value, FindKeyLimit(endpointId));
    }

    // Without the reserve, a dominating site's waiting routes would take the key of a neighbour that merely restarts.
    private int FindKeyLimit(string endpointId)
    {
        var largest = _gossip?.KeyCount >= ReserveFrom ? _keys.FindLargest() : null;
        return largest is not null && largest.Dominates(GossipNode.MaxKeys) && _routes.SiteOf(endpointId) == largest.Site ? ReserveFrom : GossipNode.MaxKeys;
    }

    private SiteId? FindLargestSite() => _keys.FindLargest() is { IsWorthNaming: true } largest ? largest.Site : null;

    private IEnumerable<(string, long)> CountKeys() => _routes.Endpoints.Where(static endpoint => endpoint.IsHere)
        .Select(endpoint => (endpoint.EndpointId, 1L + (_ofAgents.GetValueOrDefault(endpoint.EndpointId)?.Count ?? 0)));

    private void RecordWaiting(string endpointId)
    {
        if (_waiting.Add(endpointId) && _waitLog.TryTake(_time))
            LogNotPublished(endpointId, UnannouncedRoutes.ExplainLimit(FindLargestSite()));
    }

    private static string KeyOf(string endpointId, ulong agent) => $"{endpointId}{RouteValue.AgentSeparator}{AgentKeys.Format(agent)}";

    private static Dictionary<ulong, List<Upstream>> GroupByAgent(ReadOnlySpan<Upstream> here, ulong? only)
    {
        Dictionary<ulong, List<Upstream>> agents = [];
        foreach (var upstream in here)
        {
            if (only is null || upstream.AgentKey == only)
                (CollectionsMarshal.GetValueRefOrAddDefault(agents, upstream.AgentKey, out _) ??= []).Add(upstream);
        }

        return agents;
    }

    private static bool ServesAccounts(ReadOnlySpan<Upstream> here)
    {
        foreach (var upstream in here)
        {
            if (upstream.ServesAccounts)
                return true;
        }

        return false;
    }

    // A session stays with its agent. A destination that one agent has refused is worth a try at another, but not by another way to the same.
    // A ServiceAccount may use the owner's agent, but not one with a JWT beside it.
    private static bool NeedsRoutesByAgent(EndpointUpstreams endpoint, ReadOnlySpan<Upstream> here)
    {
        foreach (var upstream in here)
        {
            if (upstream.TakesDestinations || upstream.ServesAccounts != here[0].ServesAccounts)
                return true;
        }

        return endpoint.Policy.Session is not null;
    }

    /// <summary>Only HTTP keeps idle streams, so only there do other nodes ask whether the endpoint has a second agent.</summary>
    private static ulong SoleAgentOf(ReadOnlySpan<Upstream> upstreams)
    {
        var agent = upstreams[0].Protocol == EndpointProtocol.Tcp ? 0 : upstreams[0].AgentKey;
        foreach (var upstream in upstreams)
            agent = agent != 0 && upstream.AgentKey == agent ? agent : 0;
        return agent;
    }

    private RouteValue RouteOf(ReadOnlySpan<Upstream> upstreams, ushort withdrawals)
    {
        var traits = upstreams[0].Traits | UpstreamTraits.Silent | UpstreamTraits.WatchedWhileIdle | UpstreamTraits.OfListingNamespace;
        byte recoveries = 0;
        foreach (var upstream in upstreams)
        {
            traits &= upstream.Traits | upstream.PathTraits() | (upstream.IsOfListingNamespace ? UpstreamTraits.OfListingNamespace : 0);
            recoveries += (upstream as LocalUpstream)?.Recoveries ?? 0;
        }

        if (_streams.AdmitsAccounts && (traits & (UpstreamTraits.OfCustomer | UpstreamTraits.OfListingNamespace)) != 0)
            traits |= UpstreamTraits.TellsClients;
        return new RouteValue(upstreams[0].Protocol, upstreams.Length, withdrawals, traits)
        {
            Policy = _routes.Policies.Merge(upstreams),
            Recoveries = recoveries,
        };
    }

    [LoggerMessage(2661, LogLevel.Error, "Cannot announce {Endpoint} to other servers: {Reason}")]
    private partial void LogNotPublished(string endpoint, string reason);
}
