using Pico.Model;
using Pico.Server.Admin.Customers;
using Pico.Server.Admin.Fleet.Problems;
using Pico.Server.Admin.Status;
using Pico.Server.Admin.WorkloadClusters;

namespace Pico.Cli.Status;

// This part prints the cluster-wide data: problems, customers, and nodes that did not answer.
internal sealed partial class StatusTables
{
    private static string Describe(Departure? last) =>
        last is null ? "" : $"{ConsoleText.Time(last.LastHeardAt)}, {last.Agent} ({last.Software}) at {last.Address}. {last.Reason}";

    private static string Describe(Refusal? last) => last is null ? "" : $"{ConsoleText.Time(last.At)}, from {last.Address}. {last.Reason}";

    private static string DescribeTraffic(CustomerStatus customer) =>
        $"{ConsoleText.Size(customer.BytesReceived)} received, {ConsoleText.Size(customer.BytesSent)} sent, {customer.Connections} open connections";

    private static string MeaningOf(string? reason) => ErrorCode.All.FirstOrDefault(e => e.Code == reason) is { } error ? $"{error.Title}. {error.Detail}" : "";

    private void Page<T>(IReadOnlyList<Column<T>> columns, StatusPage<T> page)
    {
        List(columns, page.Items);
        Facts(("incomplete", page.Unanswered is [_, ..] nodes ? $"no response from {string.Join(", ", nodes)}" : ""));
    }

    private void Problems(ClusterSummary? cluster)
    {
        if (cluster is null)
            return;
        var (rows, count) = (cluster.ProblemGroups, cluster.ProblemGroupCount);
        if (count == 0)
            return;
        List(FleetColumns.Problems(Now), rows);
        if (count > rows.Count)
        {
            var list = cluster.Customers > 0 ? "customers" : "endpoints";
            screen.Out.WriteLine($"… and {count - rows.Count} more: pico status {list} --state unhealthy");
        }

        screen.Out.WriteLine();
    }

    private void Clusters(StatusPage<WorkloadClusterStatus> page)
    {
        Page(FleetColumns.Clusters(Now), page);
        if (page.Continue is null && page.Items.FirstOrDefault(static cluster => cluster.Agents > 0) is { } example)
            screen.Out.WriteLine($"For a cluster's agents: pico status agents --search cluster={ConsoleText.Printable(example.Name)}");
    }

    private void Customer(CustomerStatus customer)
    {
        Facts(
        [
            ("customer", customer.Name),
            ("labels", FleetColumns.Labels(customer)),
            ("state", customer.State),
            ("since", ConsoleText.Time(customer.Since)),
            ("silent since", ConsoleText.Time(customer.SilentSince)),
            ("reason", customer.Reason ?? ""),
            .. customer.Warnings.Select(static warning => ("warning", warning.Reason)),
            ("last seen", customer.Agents.Count == 0 ? Describe(customer.LastSeen) : ""),
            ("last refusal", Describe(customer.LastRefusal)),
            ("secret expiry", ConsoleText.Time(customer.ExpiresAt)),
            ("requests", $"{ConsoleText.Figure(customer.RequestsPerSecond)}/s, {ConsoleText.Figure(customer.ErrorsPerSecond)} errors/s"),
            ("traffic", DescribeTraffic(customer)),
            .. customer.Problems.Select(static problem => ("record", problem)),
        ]);
        screen.Out.WriteLine();
        List(FleetColumns.PermittedEndpoints, customer.Endpoints);
        if (customer.Agents.Count == 0)
            return;
        screen.Out.WriteLine();
        List(FleetColumns.CustomerAgents(Now), customer.Agents);
    }
}
