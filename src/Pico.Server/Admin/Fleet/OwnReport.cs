using Pico.Model;
using Pico.Server.Admin.Status;
using Pico.Server.Auth.Customers;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Restarts;
using Pico.Server.Upstreams.Tunnels;

namespace Pico.Server.Admin.Fleet;

/// <summary>Gathers this node's <see cref="NodeReport"/>.</summary>
internal sealed class OwnReport(
    NodeReporter nodes, RouteTable routes, EndpointReporter endpoints, AgentTunnels tunnels, CustomerBook customers, Expectations expectations,
    AgentHistory history)
{
    /// <summary>The path of the report.</summary>
    public const string Path = "/status/report";

    /// <summary>The report at this moment.</summary>
    public NodeReport Report()
    {
        var self = nodes.Self();
        var outages = Outages().Where(static outage => outage.WasServed || outage.LastRefusal is not null).ToList();
        var views = routes.Endpoints.Select(endpoint => endpoints.Look(endpoint))
            .Concat(routes.Offline.All.Select(offline => endpoints.Look(offline.Id, offline.KnownTraffic)));
        var noteworthy = views.Where(IsNoteworthy).Select(view => endpoints.Describe(view, mostUpstreams: 0).At(self.Id));
        // Nobody asks when a connected customer was last seen, and an answer must fit a peer's question.
        var present = Customers().Select(static customer => customer.Agents.Count > 0 ? customer with { LastSeen = null } : customer);
        return new NodeReport(self.Id, self.ClientConnections ?? 0, self.RequestsInFlight ?? 0, [.. noteworthy], outages, [.. present]);
    }

    /// <summary>All endpoints that are offline as far as this node knows.</summary>
    public IEnumerable<Outage> Outages()
    {
        var expected = expectations.Refresh();
        return routes.Offline.All.Select(offline => Describe(offline, expected.GetValueOrDefault(offline.Id, "")));
    }

    /// <summary>The customers of which this node has seen an agent, in no order.</summary>
    public IReadOnlyList<CustomerPresence> Customers()
    {
        var connected = tunnels.All.Where(static tunnel => tunnel.Token.Customer.Length > 0).ToLookup(static tunnel => tunnel.Token.Customer);
        return
        [
            .. from customer in customers.List.All
               let name = customer.Name
               let departure = history.DepartureOfCustomer(name)
               let refusal = history.RefusalOfCustomer(name)
               where connected.Contains(name) || departure is not null || refusal is not null
               select new CustomerPresence(name, PresentAgent.Merge(connected[name].Select(Describe)), departure, refusal),
        ];
    }

    private static bool IsNoteworthy(EndpointView view)
    {
        if (view.RequestsPerSecond > 0 || view.State is not (EndpointState.Healthy or EndpointState.Offline))
            return true;
        foreach (var upstream in view.Upstreams)
        {
            if (upstream.Outstanding > 0)
                return true;
        }

        return false;
    }

    private Outage Describe(OfflineEndpoint offline, string expectedProtocol)
    {
        var (departure, refusal) = (history.DepartureOfEndpoint(offline.Id), history.RefusalOfEndpoint(offline.Id));
        var wasServed = offline.WasServed;
        // What happened while another agent still served it is no cause.
        return new Outage(
            offline.Id,
            offline.Protocol ?? expectedProtocol,
            offline.Since,
            wasServed,
            wasServed && departure?.At > offline.Since - Outage.Slack ? departure : null,
            !wasServed || refusal?.At > offline.Since ? refusal : null);
    }

    private PresentAgent Describe(TunnelRecord tunnel)
    {
        var agent = tunnel.Connection.Remote;
        var served = tunnel.Upstreams.Select(entry => Describe(entry.Value));
        var address = AgentHistory.HostOf(tunnel.Connection.RemoteAddress);
        return new PresentAgent(agent.Id, agent.Name, agent.Software, address, tunnel.ConnectedAt, tunnel.Token.Fingerprint, [.. served]);
    }

    private ServedEndpoint Describe(Upstream upstream) => new(upstream.EndpointId, ProtocolNames.Of(upstream.Protocol), history.ServiceOf(upstream));
}
