using Microsoft.Extensions.DependencyInjection;
using Pico.Core.Tasks;
using Pico.Gossip;
using Pico.Server.Admin.Customers;
using Pico.Server.Admin.Fleet;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.WorkloadClusters;
using Pico.Server.Auth.Customers;
using Pico.Server.Cluster.Members;
using Pico.Server.Errors;
using Pico.Server.Limits;
using Pico.Server.Node;
using Pico.Server.Proxy.Access;
using Pico.Server.Relays.Outcomes;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Metrics;
using Pico.Server.Upstreams.Opening;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Resuming;

namespace Pico.Server.Admin.Events;

/// <summary>Records the other modules' events in the <see cref="EventLog"/>, so that they need not depend on it.</summary>
internal sealed class EventSources(EventLog log)
{
    /// <summary>Begins to listen, once, before the server starts.</summary>
    public void Listen(IServiceProvider services)
    {
        services.GetRequiredService<Expectations>().Listen();
        services.GetRequiredService<AgentHistory>().Listen();
        services.GetRequiredService<ResumeTable>().OutageBegan += services.GetRequiredService<AgentHistory>().RecordOutage;
        services.GetRequiredService<OwnCustomers>().Listen();
        var clusters = services.GetRequiredService<OwnWorkloadClusters>();
        clusters.Listen();
        services.GetRequiredService<DeletedWorkloadClusters>().Listen(); // after Expectations, which records the losses that this takes back
        services.GetService<PeerDirectory>()?.Went += (_, _) => clusters.RecordServerLoss();
        services.GetRequiredService<OwnLists>().Listen();
        var outcomes = services.GetRequiredService<TcpOutcomes>();
        services.GetRequiredService<ICustomerDirectory>().Recreating += outcomes.Forget;
        services.GetRequiredService<ClientAccess>().RequestNotPermitted += (id, token) => outcomes.RecordOpen(id, ProxyError.EndpointNotPermitted, token);
        BackgroundTask.Watch(services.GetRequiredService<Inheritance>().RunAsync(), "fetching history from other servers");
        Listen(services.GetRequiredService<AgentTunnels>());
        Listen(services.GetRequiredService<RouteTable>());
        new UpstreamEvents(log, services.GetRequiredService<ServerMetrics>(), services.GetRequiredService<TimeProvider>())
            .Listen(services.GetRequiredService<UpstreamConnector>(), services.GetRequiredService<RouteTable>());
        if (services.GetService<PeerDirectory>() is { } peers)
            Listen(peers);

        services.GetRequiredService<TunnelAdmission>().Refused += OnRefused;
        services.GetRequiredService<LimitMetrics>().Reached += (limit, who, hits) => log.Add(
            EventKind.LimitReached, EventLevel.Warning, LimitNames.Of(limit),
            $"The limit {LimitNames.Of(limit)} was reached by {who}. Refusals so far: {hits}.");
        var node = services.GetRequiredService<NodeIdentity>();
        services.GetRequiredService<NodeLifecycle>().DrainBegan += () => log.Add(
            EventKind.NodeDraining, EventLevel.Warning, node.Id, $"Server {node.Id} is draining.");
    }

    /// <summary>A refusal's reason without the address. Behind a balancer, one agent's tries come from many addresses, and would all look new.</summary>
    public static string WithoutAddress(AgentRefusal refusal) => refusal.Why.Replace($" at {refusal.Address}:", ":", StringComparison.Ordinal);

    private void OnRefused(AgentRefusal refusal)
    {
        if (refusal.Untold is not { } untold)
            return;
        // The customer's status has the last address.
        var reason = refusal.Customer.Length > 0 ? WithoutAddress(refusal) : refusal.Why;
        if (refusal.IsOfWorkloadCluster && !reason.Contains(refusal.Issuer, StringComparison.Ordinal))
            reason = $"Workload cluster {refusal.Issuer}: {reason}";
        if (log.CountIfRepeated(refusal.Who, reason, refusal.Endpoints, refusal.Customer))
            return;
        var why = untold == 0 ? reason : $"{reason.TrimEnd('.')} (earlier refusals not reported: {untold}).";
        log.Add(EventKind.AgentRefused, EventLevel.Warning, refusal.Who, why, refusal.Endpoints, refusal.Customer);
    }

    private void Listen(AgentTunnels tunnels)
    {
        tunnels.Added += tunnel =>
        {
            var agent = tunnel.Connection.Remote;
            var message = $"Agent {agent.Name} ({agent.Id}){OwnerOf(tunnel)} connected from {tunnel.Connection.RemoteAddress}.";
            log.Add(EventKind.AgentConnected, EventLevel.Info, agent.Name, message, customer: tunnel.Token.Customer);
        };
        tunnels.Removed += tunnel =>
        {
            var (agent, connection) = (tunnel.Connection.Remote, tunnel.Connection);
            var end = connection.Completion.IsCompletedSuccessfully ? connection.Completion.Result : null;
            var reason = end is { Error: TunnelError.None, Message.Length: > 0 } ? end.Message : Describe(end);
            var isLost = end is null || end.Error is TunnelError.TransportLost or TunnelError.PingTimeout or TunnelError.ProtocolError or TunnelError.Flood
                or TunnelError.Internal or TunnelError.TooManyTunnels;
            log.Add(
                isLost ? EventKind.AgentLost : EventKind.AgentLeft,
                isLost ? EventLevel.Warning : EventLevel.Info,
                agent.Name,
                $"The tunnel of agent {agent.Name} ({agent.Id}){OwnerOf(tunnel)} from {connection.RemoteAddress} ended: {reason}",
                customer: tunnel.Token.Customer);
        };
    }

    private static string Describe(TunnelEnd? end) =>
        end is { Message.Length: > 0 } ? $"{end.Message.TrimEnd('.')} ({TunnelRecord.NameReason(end)})" : TunnelRecord.NameReason(end);

    private static string OwnerOf(TunnelRecord tunnel) => tunnel.Token switch
    {
        { Customer.Length: > 0 } token => $" of customer {token.Customer}",
        { IsOfWorkloadCluster: true } token => $" of workload cluster {token.Issuer}",
        _ => "",
    };

    private void Listen(RouteTable routes)
    {
        routes.Overflowed += (list, site) => log.Add(
            EventKind.LimitReached, EventLevel.Warning, list, $"The list of {list} is full, so old IDs are dropped. Largest user: {site.Describe()}.");
        routes.Appeared += endpoint => Add(EventKind.EndpointAppeared, EventLevel.Info, endpoint, "now has its first upstream");
        routes.Disappeared += endpoint =>
        {
            var effect = endpoint.Protocol == EndpointProtocol.Tcp ? "connections to it are refused" : "requests to it fail with 502";
            Add(EventKind.EndpointDisappeared, EventLevel.Warning, endpoint, $"has lost its last upstream: {effect}");
        };

        // The events of a check's agent say enough.
        void Add(EventKind kind, EventLevel level, EndpointUpstreams endpoint, string what)
        {
            if (routes.Offline.IsMissed(endpoint))
                log.Add(kind, level, endpoint.EndpointId, $"Endpoint {endpoint.EndpointId} {what}.");
        }
    }

    private void Listen(PeerDirectory peers)
    {
        peers.Came += peer => log.Add(EventKind.NodeJoined, EventLevel.Info, peer.Life.NodeId, $"Server {peer.Life.NodeId} at {peer.Member.Address} joined.");
        peers.Drains += peer => log.Add(EventKind.NodeDraining, EventLevel.Warning, peer.Life.NodeId, $"Server {peer.Life.NodeId} is draining.");
        peers.Went += (peer, reason) =>
        {
            var (kind, level, what) = reason switch
            {
                MemberDownReason.Left => (EventKind.NodeLeft, EventLevel.Info, "has drained and stopped"),
                MemberDownReason.Replaced when peer.IsDraining => (EventKind.NodeLeft, EventLevel.Info, "has restarted"),
                MemberDownReason.Replaced => (EventKind.NodeFailed, EventLevel.Error, "has crashed and restarted"),
                MemberDownReason.Declared => (EventKind.NodeFailed, EventLevel.Error, "is down: its pod is gone"),
                _ => (EventKind.NodeFailed, EventLevel.Error, "is down: it is not responding"),
            };
            log.Add(kind, level, peer.Life.NodeId, $"Server {peer.Life.NodeId} at {peer.Member.Address} {what}.");
        };
    }
}
