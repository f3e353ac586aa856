using System.Globalization;
using Pico.Cli.Settings;

namespace Pico.Cli.Status;

/// <summary>What the Admin API is asked for a section of the status: its path, and the filters that it takes.</summary>
internal sealed class StatusQuery(StatusSettings settings)
{
    /// <summary>The most that one page has.</summary>
    public const int MaxLimit = 1000;

    /// <summary>How many endpoints and agents the overview names.</summary>
    public const int InOverview = 20;

    private static readonly (string Name, Func<StatusSettings, string> Value)[] Filters =
    [
        ("search", s => s.Search), ("zone", s => s.Zone), ("protocol", s => s.Protocol), ("state", s => s.State), ("holder", s => s.Holder), ("endpoint", s => s.Endpoint),
        ("sort", s => s.Sort == "id" ? "" : s.Sort), ("customer", s => s.Customer), ("level", s => s.Level), ("cause", s => s.Cause),
        ("selector", s => s.Selector), ("subject", s => s.Subject),
    ];

    /// <summary>The path of the section.</summary>
    public string Path => settings.Section switch
    {
        StatusSection.Nodes => "/status/nodes",
        StatusSection.Endpoints or StatusSection.Upstreams => "/status/endpoints",
        StatusSection.Endpoint => $"/status/endpoints/{Uri.EscapeDataString(settings.Id)}",
        StatusSection.Tunnels => "/status/tunnels",
        StatusSection.Ports => "/status/ports",
        StatusSection.Gossip => "/status/gossip",
        StatusSection.Customers or StatusSection.Customer => "/status/customers",
        StatusSection.Clusters => "/status/clusters",
        StatusSection.Agents => "/status/agents",
        StatusSection.Events => "/status/events",
        StatusSection.Connections => "/status/connections",
        _ => "/status",
    };

    /// <summary>True if the answer is pages of things.</summary>
    public bool IsPaged => settings.Section is StatusSection.Endpoints or StatusSection.Upstreams or StatusSection.Tunnels
        or StatusSection.Customers or StatusSection.Agents or StatusSection.Events or StatusSection.Connections or StatusSection.Clusters;

    /// <summary>What the overview's tables ask: what is not well comes first.</summary>
    public string Overview => $"{At(InOverview)}&sort=state";

    private string[] Allowed => settings.Section switch
    {
        StatusSection.Nodes => ["search", "zone"],
        StatusSection.Endpoints or StatusSection.Upstreams => ["search", "protocol", "state", "holder", "sort"],
        StatusSection.Tunnels => ["search", "zone", "endpoint"],
        StatusSection.Customers => ["search", "state", "cause", "selector", "sort"],
        StatusSection.Clusters => ["search", "state"],
        StatusSection.Agents => ["search", "customer", "zone", "endpoint"],
        StatusSection.Events => ["search", "customer", "endpoint", "level"],
        StatusSection.Connections => ["subject", "endpoint", "customer", "search"],
        _ => [],
    };

    /// <summary>What is wrong with the filters and the ID, for people; null if nothing is.</summary>
    public string? Problem()
    {
        if (settings.Section == StatusSection.Endpoint && settings.Id.Length == 0)
            return "<id>: value is required; specify an endpoint. Run 'pico status endpoints' to list all endpoints";
        if (settings.Section == StatusSection.Customer && settings.Id.Length == 0)
            return "<id>: value is required; specify a customer. Run 'pico status customers' to list all customers";
        if (settings.Section is not (StatusSection.Endpoint or StatusSection.Customer) && settings.Id.Length > 0)
            return $"<id>: '{ConsoleText.Printable(settings.Id)}' is unexpected; only 'pico status endpoint' and 'pico status customer' accept an ID or name";
        var (name, _) = Filters.FirstOrDefault(f => f.Value(settings).Length > 0 && !Allowed.Contains(f.Name));
        return name is null ? null
            : $"--{name} does not apply to this list, which accepts "
                + (Allowed.Length > 0 ? string.Join(", ", Allowed.Select(a => "--" + a)) : "no filters; try 'pico status endpoints', 'nodes' or 'tunnels'");
    }

    /// <summary>The path with its query.</summary>
    public string At(int limit, string? after = null) => At(Path, limit, after);

    /// <summary>The same for another path; the overview goes on in the lists.</summary>
    public string At(string path, int limit, string? after = null)
    {
        List<string> parts = [.. Filters.Where(f => f.Value(settings).Length > 0).Select(f => $"{f.Name}={Uri.EscapeDataString(f.Value(settings))}")];
        if (IsPaged || settings.Section == StatusSection.Overview)
            parts.Add($"limit={limit.ToString(CultureInfo.InvariantCulture)}");
        if (settings.Section == StatusSection.Customer)
            parts.Add($"customer={Uri.EscapeDataString(settings.Id)}");
        if (settings.Scope is { } scope && (path is "/status" or "/status/connections" || path.StartsWith("/status/endpoints", StringComparison.Ordinal)))
            parts.Add(scope);
        if (after is not null)
            parts.Add($"continue={Uri.EscapeDataString(after)}");
        return parts.Count > 0 ? $"{path}?{string.Join('&', parts)}" : path;
    }
}
