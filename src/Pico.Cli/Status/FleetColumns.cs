using Pico.Model;
using Pico.Server.Admin.Api;
using Pico.Server.Admin.Customers;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Fleet.Problems;
using Pico.Server.Admin.WorkloadClusters;
using Spectre.Console;

namespace Pico.Cli.Status;

/// <summary>The columns of the tables that show the whole cluster.</summary>
internal static class FleetColumns
{
    public static IReadOnlyList<Column<ClusterProblem>> Problems(DateTimeOffset now) =>
    [
        new("PROBLEM", NameOf) { Least = 30 },
        new("STATE", p => p.State) { Colour = StatusColumns.ColourOf },
        new("FOR", p => Age(now, p.Since)) { IsNumber = true },
        new("REASON", p => p.Reason ?? "") { Least = 20 },
    ];

    /// <summary>The customer table's columns. The sort column stays visible however narrow the terminal is.</summary>
    public static IReadOnlyList<Column<CustomerStatus>> Customers(DateTimeOffset now, string sort = "") =>
    [
        new("CUSTOMER", c => c.Name) { Least = 24 },
        new("STATE", c => c.State) { Colour = StatusColumns.ColourOf },
        new("FOR", c => Age(now, c.DegradedSince ?? c.Since)) { IsNumber = true },
        new("AGENTS", c => ConsoleText.Number(c.Agents.Count)) { IsNumber = true, Rank = 3 },
        new("ENDPOINTS", c => $"{c.ReadyEndpoints}/{c.Endpoints.Count}") { IsNumber = true, Rank = 1 },
        new("ADDRESS", c => Distinct(c, a => a.Address, c.LastSeen?.Address)) { Least = 15, Rank = 2 },
        new("SOFTWARE", c => Distinct(c, a => a.Software, c.LastSeen?.Software)) { Least = 16, Rank = sort == "version" ? 0 : 4 },
        new("TRAFFIC", c => ConsoleText.Size(c.BytesReceived + c.BytesSent))
        {
            IsNumber = true,
            Rank = sort == "traffic" ? 0 : 5,
        },
        new("CONNS", c => ConsoleText.Number(c.Connections)) { IsNumber = true, Rank = 6 },
        new("REQ/S", c => ConsoleText.Figure(c.RequestsPerSecond)) { IsNumber = true, IsWide = true },
        new("ERR/S", c => ConsoleText.Figure(c.ErrorsPerSecond)) { IsNumber = true, IsWide = true },
        new("SINCE", c => ConsoleText.Time(c.Since)) { IsWide = true },
        new("SECRET EXPIRES", c => ConsoleText.Time(c.ExpiresAt)) { IsWide = true },
        new("LABELS", Labels) { IsWide = true },
        new("REASON", c => c.Reason ?? (c.Warnings is [var first, ..] ? first.Reason : "")) { Least = 30 },
    ];

    public static IReadOnlyList<Column<WorkloadClusterStatus>> Clusters(DateTimeOffset now) =>
    [
        new("CLUSTER", c => c.Name) { Least = 24 },
        new("STATE", c => c.State) { Colour = StatusColumns.ColourOf },
        new("FOR", c => Age(now, c.Since)) { IsNumber = true },
        new("AGENTS", c => ConsoleText.Number(c.Agents)) { IsNumber = true, Rank = 1 },
        new("ENDPOINTS", c => ConsoleText.Number(c.EndpointCount)) { IsNumber = true, Rank = 2 },
        new("SOFTWARE", c => string.Join(',', c.Software)) { Least = 17, Rank = 3 },
        new("SINCE", c => ConsoleText.Time(c.Since)) { IsWide = true },
        new("SOURCE", c => c.Source) { IsWide = true },
        new("REASON", c => $"{c.Reason} {c.Warning}".Trim()) { Least = 30, IsWhole = true },
    ];

    public static IReadOnlyList<Column<PermittedEndpoint>> PermittedEndpoints { get; } =
    [
        new("ENDPOINT", e => e.Id) { Least = 24 },
        new("STATE", e => EndpointStates.NameOf(e.State)) { Colour = StatusColumns.ColourOf },
        new("PROTOCOL", e => e.Protocol) { Rank = 2 },
        new("ACCESS", e => e.IsPublic ? "public" : "private") { Rank = 1 },
        new("REASON", e => e.Reason ?? "") { Least = 20 },
    ];

    public static IReadOnlyList<Column<PresentAgent>> CustomerAgents(DateTimeOffset now) =>
    [
        new("AGENT", a => a.Name) { Least = 20 },
        new("ADDRESS", a => a.Address),
        new("SOFTWARE", a => a.Software) { Rank = 1 },
        new("AGE", a => Age(now, a.ConnectedAt)) { IsNumber = true },
        new("SECRET", a => a.Credential) { Rank = 2 },
        new("AGENT ID", a => a.Id) { IsWide = true },
    ];

    public static IReadOnlyList<Column<AgentStatus>> Agents { get; } =
    [
        new("AGENT", a => a.Name) { Least = 20 },
        new("CLUSTER", a => a.Cluster ?? "") { Least = 12, IsOptional = true },
        new("NAMESPACE", a => a.Namespace ?? "") { Least = 12, IsOptional = true },
        new("CUSTOMER", a => a.Customer ?? "") { Least = 16, Rank = 1 },
        new("STATE", a => a.State) { Colour = StatusColumns.ColourOf },
        new("SILENT SINCE", a => ConsoleText.Time(a.SilentSince)) { IsOptional = true },
        new("ADDRESS", a => a.Address) { Rank = 2 },
        new("SOFTWARE", a => a.Software) { Rank = 4 },
        new("AGE", a => ConsoleText.Age(TimeSpan.FromSeconds(a.AgeSeconds))) { IsNumber = true, Rank = 2 },
        new("RTT MS", a => ConsoleText.Figure(a.RoundTripMilliseconds)) { IsNumber = true, Rank = 3 },
        new("NODES", a => string.Join(',', a.Tunnels.Select(t => t.Node).Distinct())) { Least = 14, Rank = 5 },
        .. StatusColumns.Line<AgentStatus>(a => a.Tunnels),
        new("OUTDATED", a => a.Outdated is null ? "" : "yes") { IsWide = true },
        new("ZONE", a => a.Zone) { IsWide = true },
        new("TOKEN OF", a => a.TokenSubject) { IsWide = true },
        new("TOKEN EXPIRES", a => ConsoleText.Time(a.TokenExpiresAt)) { IsWide = true },
        new("FINGERPRINT", a => string.Join(',', a.Tunnels.Select(t => t.TokenFingerprint).Distinct())) { IsWide = true },
        new("AGENT ID", a => a.Id) { IsWide = true },
        new("HOST", a => string.Join(',', a.Tunnels.Select(t => t.Host).OfType<string>().Distinct())) { IsWide = true },
        new("ENDPOINTS", a => StatusColumns.Names(a.Endpoints, a.EndpointCount)) { Least = 12, Rank = 1 },
    ];

    public static IReadOnlyList<Column<ServerEvent>> Events { get; } =
    [
        new("TIME", e => ConsoleText.Time(e.At)),
        new("LEVEL", e => e.Level.ToString().ToLowerInvariant()) { Colour = ColourOfLevel },
        new("NODE", e => e.Node ?? "") { Least = 12, Rank = 2 },
        new("CUSTOMER", e => e.Customer ?? "") { Least = 16, Rank = 1 },
        new("KIND", e => System.Text.Json.JsonNamingPolicy.CamelCase.ConvertName(e.Kind.ToString())) { IsWide = true },
        new("MESSAGE", e => e.Suppressed > 0 ? $"{e.Message} (and {e.Suppressed} similar earlier events)" : e.Message) { Least = 60, IsWhole = true },
    ];

    public static IReadOnlyList<Column<EndpointAtNode>> EndpointByNode { get; } =
    [
        new("AT NODE", e => e.Node) { Least = 20 },
        new("STATE", e => EndpointStates.NameOf(e.State)) { Colour = StatusColumns.ColourOf },
        new("REQ/S", e => ConsoleText.Figure(e.RequestsPerSecond)) { IsNumber = true },
        new("ERR/S", e => ConsoleText.Figure(e.ErrorsPerSecond)) { IsNumber = true },
        new("P99 MS", e => ConsoleText.Figure(e.P99Milliseconds)) { IsNumber = true, Rank = 1 },
        new("REASON", e => e.Reason ?? "") { Least = 12 },
    ];

    private static string NameOf(ClusterProblem problem)
    {
        var isGroup = problem.Count > 1 || problem.Kind.EndsWith('s');
        var kind = problem.Kind == "node" ? "server" : problem.Kind;
        return isGroup ? problem.Name : $"{kind} {problem.Name}";
    }

    private static string Age(DateTimeOffset now, DateTimeOffset? since) => since is { } known ? ConsoleText.Age(now - known) : "";

    public static string Labels(CustomerStatus customer) =>
        string.Join(',', customer.Labels.Select(static label => $"{label.Key}={label.Value}").Order(StringComparer.Ordinal));

    // For an offline customer, show the value of its last agent.
    private static string Distinct(CustomerStatus customer, Func<PresentAgent, string> valueOf, string? last) =>
        customer.Agents.Count > 0 ? string.Join(',', customer.Agents.Select(valueOf).Distinct()) : last ?? "";

    private static Color? ColourOfLevel(string level) => level switch
    {
        "error" => Color.Red,
        "warning" => Color.Yellow,
        _ => null,
    };
}
