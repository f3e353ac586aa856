using Pico.Server.Admin.Events;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;

namespace Pico.Server.Admin.Api;

/// <summary>The Admin API resources that merge per-node lists, and so need no <see cref="ClusterView"/>.</summary>
internal sealed class FleetLists(AgentList agents, ConnectionList connections, EventList events)
{
    public IReadOnlyList<AdminResource> All { get; } =
    [
        new("/status/agents", "The cluster's agents, each with its tunnels.", typeof(StatusPage<AgentStatus>),
            AgentList.Parameters, (_, query, cancellationToken) => agents.PrepareAsync(query, cancellationToken)),
        new(ConnectionList.Path, "Active connections via SOCKS5, HTTP proxy, forwarder or TCP port, oldest first.", typeof(StatusPage<ConnectionStatus>),
            ConnectionList.Parameters, (_, query, cancellationToken) => connections.PrepareAsync(query, cancellationToken)),
        new("/status/events", "Recent events from all servers, newest first.", typeof(StatusPage<ServerEvent>),
            EventList.Parameters, (_, query, cancellationToken) => events.PrepareAsync(query, cancellationToken)),
    ];
}
