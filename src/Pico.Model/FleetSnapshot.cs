namespace Pico.Model;

/// <summary>The merged reports of several nodes at one moment. Immutable and thread-safe.</summary>
public sealed class FleetSnapshot
{
    private readonly ILookup<string, CustomerPresence> _presence;
    private readonly ILookup<string, CustomerTraffic> _traffic;
    private readonly ILookup<string, (NodeReport Node, PortStatus Port)> _ports;
    private readonly ILookup<string, TcpTrouble> _troubles;
    private readonly HashSet<string> _failedServices; // endpoint IDs; lets ServiceFailureOf skip the merge for healthy endpoints
    private readonly Dictionary<string, Outage> _outages = new(StringComparer.OrdinalIgnoreCase);

    private FleetSnapshot(IReadOnlyList<NodeReport> reports)
    {
        Reports = reports;
        NodeWithoutRecords = reports.FirstOrDefault(static report => report is { IsReady: true, AwaitsCustomers: true })?.Node;
        _presence = reports.SelectMany(static report => report.Customers).ToLookup(static part => part.Name);
        _traffic = reports.SelectMany(static report => report.Traffic).ToLookup(static part => part.Name);
        _troubles = reports.SelectMany(static report => report.Troubles).ToLookup(static trouble => trouble.EndpointId);
        _ports = reports.SelectMany(static report => report.Ports ?? [], static (report, port) => (report, port)).ToLookup(static each => each.port.Endpoint);
        _failedServices =
        [
            .. reports.SelectMany(static report => report.Customers)
                .SelectMany(static part => part.Agents.Concat(part.TokenAgents ?? []))
                .SelectMany(static agent => agent.Endpoints)
                .Where(static endpoint => endpoint.Service?.Error is not null)
                .Select(static endpoint => endpoint.Id),
        ];
        foreach (var outage in reports.SelectMany(static report => report.Outages))
            _outages[outage.Id] = _outages.TryGetValue(outage.Id, out var known) ? known.Merge(outage) : outage;
    }

    /// <summary>The reports.</summary>
    public IReadOnlyList<NodeReport> Reports { get; }

    /// <summary>A ready node that has never read the customers' records; null if there is none.</summary>
    public string? NodeWithoutRecords { get; }

    /// <summary>The customers of which some node has seen an agent.</summary>
    public IEnumerable<string> Customers => _presence.Select(static parts => parts.Key);

    /// <summary>The IDs of the endpoints for which some node reports a dedicated port.</summary>
    public IEnumerable<string> RemoteEndpoints => _ports.Select(static ports => ports.Key);

    /// <summary>The endpoints that some node considers offline, in no order.</summary>
    public IEnumerable<Outage> Outages => _outages.Values;

    /// <summary>The endpoints of which some node reports refused or cut TCP connections.</summary>
    public IEnumerable<string> TroubledEndpoints => _troubles.Select(static troubles => troubles.Key);

    /// <summary>Merges <paramref name="reports"/>. If several nodes have the same problem, the snapshot names the first.</summary>
    public static FleetSnapshot Merge(IReadOnlyList<NodeReport> reports) => new(reports);

    /// <summary>Why the endpoint is offline; null if no node says that it is.</summary>
    public Outage? OutageOf(string endpointId) => _outages.GetValueOrDefault(endpointId);

    /// <summary>What the nodes report of an endpoint's refused and cut TCP connections.</summary>
    public IEnumerable<TcpTrouble> TroublesOf(string endpointId) => _troubles[endpointId];

    /// <summary>What the nodes know of a customer's agents.</summary>
    public CustomerPresence PresenceOf(string name) => CustomerPresence.Merge(name, [.. _presence[name]]);

    /// <summary>Why the service of a customer's endpoint does not answer; null unless it failed at every agent.</summary>
    public ServiceChange? ServiceFailureOf(string customer, string endpointId) =>
        _failedServices.Contains(endpointId) && PresenceOf(customer).ServiceOf(endpointId) is { Error: not null } failure ? failure : null;

    /// <summary>Returns a customer's byte and connection counts, summed over all nodes.</summary>
    public CustomerTraffic TrafficOf(string name)
    {
        var parts = _traffic[name];
        return new(name, parts.Sum(static part => part.BytesReceived), parts.Sum(static part => part.BytesSent), parts.Sum(static part => part.Connections));
    }

    /// <summary>
    /// Merges the nodes' port statuses for a remote endpoint.
    /// If it has upstreams but no report lists their agents, the agent count and token expiry come from <paramref name="before"/>.
    /// </summary>
    public RemoteFacts RemoteOf(string endpointId, RemoteFacts before)
    {
        var all = _ports[endpointId].Select(static each => each.Port).ToList();
        var ready = _ports[endpointId].Where(static each => each.Node.IsReady).ToList();
        var error = ready.Where(static each => each.Port.Error is { Length: > 0 })
            .Select(static each => $"Server {each.Node.Node}: {each.Port.Error!.TrimEnd('.')}.")
            .FirstOrDefault("");
        if (!all.Exists(static port => port.Upstreams > 0))
            return RemoteFacts.None with { Error = error, Refusal = all.Select(static port => port.Refusal).MaxBy(static refusal => refusal?.At) };

        var isOpenAtAll = ready.Count > 0 && ready.Count == Reports.Count(static report => report.IsReady)
            && ready.TrueForAll(each => each.Port.State == "listening" && each.Port.Port == ready[0].Port.Port);
        var openPort = isOpenAtAll && error.Length == 0 ? ready[0].Port.Port : 0;
        var agents = all.SelectMany(static port => port.Agents).ToList();
        if (agents.Count == 0)
            return new(Math.Max(before.Agents, 1), before.TokenExpires, openPort, error);

        var seconds = agents.Min(static agent => agent.TokenExpiresAt?.ToUnixTimeSeconds());
        return new(agents.DistinctBy(static agent => agent.Id).Count(), seconds is { } end ? DateTimeOffset.FromUnixTimeSeconds(end) : null, openPort, error)
        {
            ServiceError = ServiceChange.Merge(agents.Select(static agent => (agent.Id, agent.Service)))?.Error,
            IsUnresponsive = agents.TrueForAll(static agent => agent.IsUnresponsive),
        };
    }
}
