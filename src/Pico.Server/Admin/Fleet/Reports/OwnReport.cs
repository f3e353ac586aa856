using Pico.Model;
using Pico.Server.Admin.Customers;
using Pico.Server.Admin.Fleet.Problems;
using Pico.Server.Admin.Status;
using Pico.Server.Admin.WorkloadClusters;
using Pico.Server.Auth;
using Pico.Server.Cluster.Asking;
using Pico.Server.Relays.Outcomes;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Admin.Fleet.Reports;

/// <summary>Gathers this node's <see cref="NodeReport"/>.</summary>
internal sealed class OwnReport(
    NodeReporter nodes, RouteTable routes, EndpointReporter endpoints, OwnCustomers customers, Expectations expectations, AgentHistory history,
    OwnSetup setup)
{
    /// <summary>The path of the report.</summary>
    public const string Path = "/status/report";

    /// <summary>The path of the report's workload clusters alone, which is all that a scrape needs from other servers.</summary>
    public const string ClustersPath = "/status/report/clusters";

    /// <summary>Builds the answer for <see cref="ClustersPath"/>.</summary>
    public StatusPage<WorkloadClusterReport> ReportClusters()
    {
        var clusters = setup.Clusters.Report();
        return new(clusters, clusters.Count, Continue: null);
    }

    /// <summary>Writes <see cref="Report"/> as JSON that other nodes accept, together with its status.</summary>
    public byte[] WriteReport() => ReportTrimmer.Write(Report(), PeerQuestion.MaxAnswer - sizeof(ushort), routes.SiteOf);

    /// <summary>Builds the report for other nodes. It adds endpoint statistics, and omits facts that those nodes already know or do not need.</summary>
    public NodeReport Report()
    {
        var facts = Facts();
        var snapshots = routes.Endpoints.Select(endpoint => endpoints.Snapshot(endpoint))
            .Concat(routes.Offline.All.Select(offline => endpoints.Snapshot(offline.Id, offline.KnownTraffic)));
        return facts with
        {
            Endpoints = [.. snapshots.Where(static each => IsNoteworthy(each.Here)).Select(static each => each.Summary)],
            WorkloadClusters = setup.Clusters.Report(),
            UnreachableServices = new UnreachableServices(history, peers: []).ListHere(routes),
            Outages = [.. facts.Outages.Where(static outage => outage.WasServed || outage.LastRefusal is not null)],
            // Drop LastSeen for connected customers. It is not needed, and responses to peers have a size limit.
            Customers = [.. facts.Customers.Select(static customer => customer.Agents.Count > 0 ? customer with { LastSeen = null } : customer)],
        };
    }

    /// <summary>Builds the report for this node's own views. It omits endpoint statistics, which the views read from the routes.</summary>
    public NodeReport Facts()
    {
        var (self, expected) = (nodes.Self(), expectations.Refresh());
        var outages = routes.Offline.All.Where(offline => expected.ContainsKey(offline.Id) || !expectations.WasDeleted(offline))
            .Select(offline => Describe(offline, expected.GetValueOrDefault(offline.Id)));
        return new NodeReport(self.Id, self.ClientConnections ?? 0, self.RequestsInFlight ?? 0, [], [.. outages], customers.Presence())
        {
            IsReady = self.State == "ready",
            AwaitsCustomers = routes.Catalog.Customers.AwaitsList,
            Traffic = customers.Traffic(),
            Lists = setup.Lists.Snapshot(),
            Certificates = setup.Certificates.OfPorts(),
            SeenCertificates = setup.Certificates.Seen(),
            Refusals = setup.Gates.Refusals.All,
            Troubles = setup.Outcomes.Troubles,
            UnknownEndpoints = setup.Outcomes.UnknownEndpoints,
            WorkloadAgents = setup.Clusters.ReportAgents(),
            Contact = setup.Contact.Report(),
            UnannouncedRoutes = setup.Routes.FindUnannounced(),
            AccessConflicts = setup.Routes.FindAccessConflicts(),
            ExpiringTokens = [.. setup.Credentials.Due().Where(static credential => !credential.IsSecret)],
        };
    }

    private static bool IsNoteworthy(EndpointAtNode traffic) =>
        traffic.RequestsPerSecond > 0 || traffic.InFlight > 0 || traffic.State is not (EndpointState.Healthy or EndpointState.Offline);

    private Outage Describe(OfflineEndpoint offline, string? expectedProtocol)
    {
        var (departure, refusal) = (history.DepartureOfEndpoint(offline.Id), history.RefusalOfEndpoint(offline.Id));
        var wasServed = offline.WasServed;
        var figures = endpoints.FiguresOf(offline.KnownTraffic);
        var isAskedFor = figures.FailingFor is not null && figures.SinceLastError < Outage.Grace;
        // Ignore departures and refusals that happened while another agent still served the endpoint. They do not explain the outage.
        return new Outage(
            offline.Id,
            offline.Protocol ?? expectedProtocol ?? "",
            offline.Since,
            wasServed,
            wasServed && departure?.At > offline.Since - Outage.Slack ? departure : null,
            !wasServed || refusal?.At > offline.Since ? refusal : null)
        {
            IsWanted = expectedProtocol is not null || isAskedFor || expectations.IsClaimed(offline.Id),
            IsExpected = expectedProtocol is not null,
        };
    }
}

/// <summary>Groups the report's sources for the operator's configuration, the outcomes of TCP connections and the agents' silence.</summary>
internal sealed record OwnSetup(
    OwnLists Lists, OwnCertificates Certificates, TcpOutcomes Outcomes, AuthGates Gates, OwnWorkloadClusters Clusters, OwnCredentials Credentials,
    OwnContact Contact, OwnRoutes Routes);
