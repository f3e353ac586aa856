using Pico.Model;
using Pico.Server.Admin.Status;
using Spectre.Console;

namespace Pico.Cli.Status;

/// <summary>The columns of the tables of <c>pico status</c>.</summary>
internal static class StatusColumns
{
    public static IReadOnlyList<Column<NodeStatus>> Nodes(DateTimeOffset now) =>
    [
        new("NODE", n => n.Id) { Least = 20 },
        new("STATE", n => n.State) { Colour = ColourOf },
        new("ZONE", n => n.Zone) { Rank = 4 },
        new("ADDRESS", n => n.Address) { Rank = 5 },
        new("LINK", n => n.Link) { Rank = 2, Colour = ColourOf },
        new("TUNNELS", n => ConsoleText.Number(n.Tunnels)) { IsNumber = true, Rank = 1 },
        new("ENDPOINTS", n => ConsoleText.Number(n.Endpoints)) { IsNumber = true, Rank = 1 },
        new("UP", n => n.StartedAt is { } start ? ConsoleText.Age(now - start) : "") { IsNumber = true, Rank = 3 },
        new("STARTED", n => ConsoleText.Time(n.StartedAt)) { IsWide = true },
        new("CLIENTS", n => n.ClientConnections is { } c ? ConsoleText.Number(c) : "") { IsNumber = true, IsWide = true },
        new("IN FLIGHT", n => n.RequestsInFlight is { } r ? ConsoleText.Number(r) : "") { IsNumber = true, IsWide = true },
        new("SOFTWARE", n => n.Software) { Rank = 6 },
    ];

    public static IReadOnlyList<Column<EndpointStatus>> Endpoints(DateTimeOffset now) =>
    [
        new("ENDPOINT", e => e.Id) { Least = 24 },
        new("STATE", e => EndpointStates.NameOf(e.State)) { Colour = ColourOf },
        new("PROTOCOL", e => e.Protocol) { Rank = 5 },
        new("UPSTREAMS", e => ConsoleText.Number(e.UpstreamCount)) { IsNumber = true, Rank = 2 },
        new("REQ/S", e => ConsoleText.Figure(e.RequestsPerSecond)) { IsNumber = true, Rank = 1 },
        new("ERR/S", e => ConsoleText.Figure(e.ErrorsPerSecond)) { IsNumber = true, Rank = 1 },
        new("MEDIAN MS", e => ConsoleText.Figure(e.MedianMilliseconds)) { IsNumber = true, IsWide = true },
        new("P99 MS", e => ConsoleText.Figure(e.P99Milliseconds)) { IsNumber = true, Rank = 3 },
        new("IN FLIGHT", e => ConsoleText.Number(e.InFlight)) { IsNumber = true, Rank = 4 },
        new("FAILING SINCE", e => ConsoleText.Time(e.FailingSince)) { IsWide = true },
        new("CUSTOMER", e => e.Customer ?? "") { IsWide = true },
        new("REASON", e => Explain(e, now)) { Least = 12, Rank = 1 },
    ];

    public static IReadOnlyList<Column<(string Endpoint, UpstreamStatus Upstream)>> Upstreams { get; } =
    [
        new("ENDPOINT", r => r.Endpoint) { Least = 20 },
        new("NODE", r => r.Upstream.NodeId) { Least = 12, Rank = 1 },
        new("AGENT", r => r.Upstream.AgentId.Length > 0 ? r.Upstream.Description : "(on another server)") { Least = 20 },
        new("STATE", r => r.Upstream.State) { Colour = ColourOf },
        new("COUNT", r => ConsoleText.Number(r.Upstream.Count)) { IsNumber = true, Rank = 2 },
        new("IN FLIGHT", r => ConsoleText.Number(r.Upstream.Outstanding)) { IsNumber = true, Rank = 3 },
        new("IDLE STREAMS", r => ConsoleText.Number(r.Upstream.IdleStreams)) { IsNumber = true, IsWide = true },
        new("AGENT ID", r => r.Upstream.AgentId) { IsWide = true },
    ];

    public static IReadOnlyList<Column<EndpointSetting>> EndpointSettings { get; } =
    [
        new("SETTING", s => s.Name),
        new("VALUE", s => s.Value) { Least = 20 },
        new("SOURCE", s => s.Source) { Least = 12 },
    ];

    public static IReadOnlyList<Column<TunnelStatus>> Tunnels { get; } =
    [
        new("AGENT", t => t.AgentName) { Least = 20 },
        new("CLUSTER", t => t.Cluster ?? "") { Least = 12, IsOptional = true },
        new("NAMESPACE", t => t.Namespace ?? "") { Least = 12, IsOptional = true },
        new("ADDRESS", t => t.Address) { Rank = 3 },
        new("ZONE", t => t.Zone) { Rank = 5 },
        new("STATE", t => t.State) { Colour = ColourOf },
        new("SILENT SINCE", t => ConsoleText.Time(t.SilentSince)) { IsOptional = true },
        new("AGE", t => ConsoleText.Age(TimeSpan.FromSeconds(t.AgeSeconds))) { IsNumber = true, Rank = 1 },
        new("RTT MS", t => ConsoleText.Figure(t.RoundTripMilliseconds)) { IsNumber = true, Rank = 2 },
        new("STREAMS", t => ConsoleText.Number(t.Streams)) { IsNumber = true, Rank = 2 },
        new("RECEIVED", t => ConsoleText.Size(t.BytesReceived)) { IsNumber = true, Rank = 4 },
        new("SENT", t => ConsoleText.Size(t.BytesSent)) { IsNumber = true, Rank = 4 },
        new("TOKEN EXPIRES", t => ConsoleText.Time(t.TokenExpiresAt)) { Rank = 6 },
        .. Line<TunnelStatus>(t => [t]),
        new("FINGERPRINT", t => t.TokenFingerprint ?? "") { IsWide = true },
        new("TOKEN OF", t => t.TokenSubject) { IsWide = true },
        new("AGENT ID", t => t.AgentId) { IsWide = true },
        new("SOFTWARE", t => t.Software) { IsWide = true },
        new("HOST", t => t.Host ?? "") { IsWide = true },
        new("ENDPOINTS", t => Names(t.Endpoints, t.EndpointCount)) { Least = 12, Rank = 1 },
    ];

    public static IReadOnlyList<Column<PortStatus>> Ports { get; } =
    [
        new("ENDPOINT", p => p.Endpoint) { Least = 20 },
        new("PORT", p => p.Port == 0 ? "" : $"{p.Port}") { IsNumber = true },
        new("STATE", p => p.State) { Colour = ColourOf },
        new("PROTOCOL", p => p.Protocol) { Rank = 4 },
        new("UPSTREAMS", p => ConsoleText.Number(p.Upstreams)) { IsNumber = true, Rank = 2 },
        new("CLIENTS", p => ConsoleText.Number(p.Connections)) { IsNumber = true, Rank = 3 },
        new("SOURCE", p => p.Source) { Rank = 5 },
        new("ADDRESS", p => p.Address) { IsWide = true },
        new("ADMITS", p => p.Admits ?? "") { Least = 12, Rank = 2 },
        new("ERROR", p => p.Error ?? "") { Least = 12, Rank = 1 },
    ];

    public static IReadOnlyList<Column<GossipMemberStatus>> Members(DateTimeOffset now) =>
    [
        new("MEMBER", m => m.NodeId) { Least = 20 },
        new("STATE", m => m.State) { Colour = ColourOf },
        new("ADDRESS", m => m.Address) { Rank = 1 },
        new("UP", m => ConsoleText.Age(now - m.Start)) { IsNumber = true, Rank = 3 },
        new("KEYS", m => ConsoleText.Number(m.Keys)) { IsNumber = true, Rank = 2 },
        new("STARTED", m => ConsoleText.Time(m.Start)) { IsWide = true },
    ];

    /// <summary>The line of a row's tunnels. UP is from the agent, DOWN to it.</summary>
    public static IReadOnlyList<Column<T>> Line<T>(Func<T, IReadOnlyList<TunnelStatus>> tunnelsOf) =>
    [
        new("UP", row => Rate(tunnelsOf(row).Max(t => t.FromAgent?.BytesPerSecond))) { IsNumber = true, Rank = 7 },
        new("DOWN", row => Rate(tunnelsOf(row).Max(t => t.ToAgent?.BytesPerSecond))) { IsNumber = true, IsWide = true },
        new("RESENT", row => Retransmissions(tunnelsOf(row))) { IsNumber = true, Rank = 7 },
        new("CONGESTION", row => string.Join(',', Directions(tunnelsOf(row)).Select(line => line.CongestionControl).Distinct())) { IsWide = true },
        new("RESUMES", row => ConsoleText.Number(tunnelsOf(row).Sum(t => t.Resumes))) { IsNumber = true, IsWide = true },
    ];

    /// <summary>The first names of <paramref name="count"/>.</summary>
    public static string Names(IReadOnlyList<string> first, int count) =>
        count <= first.Count ? string.Join(',', first) : $"{string.Join(',', first)} and {count - first.Count} more";

    /// <summary>The colour of a state, by its word.</summary>
    public static Color? ColourOf(string state) => state switch
    {
        "healthy" or "ready" or "open" or "alive" or "up" or "listening" or "connected" => Color.Green,
        "degraded" or "draining" or "starting" or "suspect" or "leaving" or "closed" or "refusing" or "resuming" or "silent" or "warning" => Color.Yellow,
        "failing" or "unavailable" or "failed" or "dead" or "ejected" or "down" or "offline" or "differs" or "invalid" => Color.Red,
        _ => null,
    };

    /// <summary>Why no agent reaches the service; empty if the endpoint's reason says so already.</summary>
    public static string ServiceErrorOf(EndpointStatus endpoint) =>
        endpoint.ServiceError is { } error && endpoint.Reason?.EndsWith(error, StringComparison.Ordinal) != true ? error : "";

    private static string Explain(EndpointStatus endpoint, DateTimeOffset now)
    {
        var reason = ServiceErrorOf(endpoint) is [_, ..] error ? $"{endpoint.Reason}. {error}" : endpoint.Reason ?? "";
        var since = endpoint.Outage is { WasServed: true } lost ? lost.Since : endpoint.SilentSince;
        return since is { } known ? $"for {ConsoleText.Age(now - known)}: {reason}" : reason;
    }

    private static IEnumerable<LineStatus> Directions(IReadOnlyList<TunnelStatus> tunnels) =>
        tunnels.SelectMany(static tunnel => new[] { tunnel.FromAgent, tunnel.ToAgent }).OfType<LineStatus>();

    private static string Retransmissions(IReadOnlyList<TunnelStatus> tunnels) =>
        Directions(tunnels).Any() ? ConsoleText.Number(Directions(tunnels).Sum(static line => line.Retransmissions)) : "";

    private static string Rate(long? bytesPerSecond) => bytesPerSecond is > 0 and var known ? $"{ConsoleText.Size(known)}/s" : "";
}
