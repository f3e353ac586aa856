using System.Diagnostics.Metrics;
using Pico.Model;
using Pico.Server.Admin.Customers;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Auth.Customers;
using Pico.Server.Node;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Metrics;

namespace Pico.Server.Admin.Metrics;

/// <summary>
/// Metrics of customers' health and traffic. A scrape queries no other node. Every node knows the records and routes, so the states cover the whole cluster.
/// Warnings and traffic cover only this node's tunnels.
/// </summary>
internal sealed class CustomerMetrics
{
    private static readonly CustomerState[] States = [CustomerState.Connected, CustomerState.Offline, CustomerState.Suspended];

    private readonly ICustomerDirectory _customers;
    private readonly NodeLifecycle _lifecycle;
    private readonly ClusterViews _views;
    private readonly CustomerReporter _reporter;
    private readonly OwnCustomers _own;

    public CustomerMetrics(
        IMeterFactory meters, ICustomerDirectory customers, RouteTable routes, NodeLifecycle lifecycle, ClusterViews views, CustomerReporter reporter,
        OwnCustomers own)
    {
        (_customers, _lifecycle, _views, _reporter, _own) = (customers, lifecycle, views, reporter, own);
        var meter = ServerMeter.Of(meters);
        meter.CreateObservableGauge(
            "pico.customers", MeasureStates, "{customer}", "Customers that have endpoints. Each ready server reports the cluster-wide count.");
        meter.CreateObservableGauge(
            SeriesLimits.PerCustomer, MeasureOffline, null,
            "1 for each customer that has no agent and is not suspended. Only the last 1,000 to go offline are listed.");
        meter.CreateObservableGauge(
            "pico.customers.warned", MeasureWarnings, "{customer}", "Customers whose agents on this server have a warning.");
        meter.CreateObservableCounter(
            SeriesLimits.CustomerBytes, MeasureBytes, "By", "Payload bytes in a customer's tunnels to this server (top 2,000 customers).");
        meter.CreateObservableGauge(
            SeriesLimits.CustomerConnections, MeasureConnections, "{connection}",
            "Open connections, including idle ones, through a customer's tunnels to this server (top 2,000 customers).");
        meter.CreateObservableGauge(
            SeriesLimits.CustomerAgents, MeasureAgents, "{agent}", "A customer's agents connected to this server (top 2,000 customers).");
        meter.CreateObservableGauge(
            "pico.endpoints.offline", () => routes.Offline.All.Count(), "{endpoint}",
            "Offline endpoints that should be online, or that lost their agents in the last day.");
    }

    // A node that has not joined the cluster knows no routes, and would report every customer as offline.
    private bool CanJudge => _lifecycle.IsReady && !_customers.AwaitsList;

    private static KeyValuePair<string, object?> Customer(string name) => new("customer", name);

    // Skips records without endpoints, whose state the routes cannot show.
    private IEnumerable<(string Name, CustomerHealth Health)> Assess()
    {
        if (!CanJudge || _customers.All.Count == 0)
            return [];
        var view = _views.Alone();
        return _customers.All.Where(static customer => customer.Endpoints.Count > 0).Select(customer => (customer.Name, _reporter.Assess(customer, view)));
    }

    private IEnumerable<Measurement<int>> MeasureStates()
    {
        if (!CanJudge)
            return [];
        var counts = Assess().CountBy(static each => each.Health.IsServed ? CustomerState.Connected : each.Health.State).ToDictionary();
        return States.Select(state => new Measurement<int>(counts.GetValueOrDefault(state), MetricLabel.Of("state", state)));
    }

    private IEnumerable<Measurement<int>> MeasureOffline() => Assess()
        .Where(static each => each.Health.State == CustomerState.Offline)
        .OrderByDescending(static each => each.Health.Since)
        .ThenBy(static each => each.Name, StringComparer.Ordinal)
        .Take(EndpointSeries.MaxEndpoints)
        .Select(static each => new Measurement<int>(1, Customer(each.Name)));

    private IEnumerable<Measurement<int>> MeasureWarnings()
    {
        var warnings = _own.Presence().SelectMany(_reporter.WarningsOf);
        var counts = warnings.CountBy(static warning => warning.Cause).ToDictionary();
        return FindingTable.About(FindingSubject.Agents)
            .Select(kind => new Measurement<int>(counts.GetValueOrDefault(kind.Cause), new KeyValuePair<string, object?>("cause", kind.Code)));
    }

    private IEnumerable<CustomerTraffic> Busiest() => _own.Traffic()
        .OrderByDescending(static traffic => traffic.BytesReceived + traffic.BytesSent)
        .ThenBy(static traffic => traffic.Name, StringComparer.Ordinal)
        .Take(SeriesLimits.MaxCustomers);

    private IEnumerable<Measurement<long>> MeasureBytes()
    {
        foreach (var traffic in Busiest())
        {
            yield return new Measurement<long>(traffic.BytesReceived, Customer(traffic.Name), new("direction", "received"));
            yield return new Measurement<long>(traffic.BytesSent, Customer(traffic.Name), new("direction", "sent"));
        }
    }

    private IEnumerable<Measurement<int>> MeasureAgents() => Busiest().Select(static traffic => new Measurement<int>(traffic.Agents, Customer(traffic.Name)));

    private IEnumerable<Measurement<int>> MeasureConnections() =>
        Busiest().Select(static traffic => new Measurement<int>(traffic.Connections, Customer(traffic.Name)));
}
