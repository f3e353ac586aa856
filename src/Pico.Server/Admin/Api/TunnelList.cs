using System.Globalization;
using Pico.Server.Admin.Status;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Api;

/// <summary>Pages of the tunnels that end at this node, the oldest first.</summary>
internal sealed class TunnelList(AgentTunnels tunnels, TunnelReporter reporter)
{
    private const string Sort = "age";

    /// <summary>What it takes.</summary>
    public static IReadOnlyList<AdminParameter> Parameters { get; } =
        [AdminParameter.Search, AdminParameter.Zone, AdminParameter.Endpoint, AdminParameter.Limit, AdminParameter.Continue];

    /// <summary>True if the tunnel has registered <paramref name="endpointId"/>, or that is null.</summary>
    public static bool Serves(TunnelRecord tunnel, string? endpointId) =>
        endpointId is null || tunnel.Upstreams.Values.Any(u => u.EndpointId.Equals(endpointId, StringComparison.OrdinalIgnoreCase));

    /// <summary>True if <paramref name="search"/> is <c>host=NAME</c>, in either case, for a tunnel's host or its TLS server name.</summary>
    public static bool SelectsHost(string search, string? host, string? serverName)
    {
        return Selects(host) || (serverName is not null && Selects(serverName));

        bool Selects(string? name) => search.TrimEnd('.').Equals($"host={name}", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Gives a page.</summary>
    public StatusPage<TunnelStatus> List(AdminQuery query)
    {
        var (search, zone, endpoint) = (query.Text(AdminParameter.Search), query.Text(AdminParameter.Zone), query.Text(AdminParameter.Endpoint));
        var after = query.Cursor(Sort, "The continue token is not valid for a list of tunnels.");
        return List(query.Limit(), after, tunnel => (zone is null || tunnel.Connection.Remote.Zone == zone)
            && Serves(tunnel, endpoint)
            && (search is null || Has(tunnel, search)));
    }

    /// <summary>Gives the first page of all.</summary>
    public StatusPage<TunnelStatus> List(int limit) => List(limit, after: null, static _ => true);

    private StatusPage<TunnelStatus> List(int limit, PageCursor? after, Func<TunnelRecord, bool> isWanted)
    {
        var selection = new PageSelection<TunnelRecord>(limit, after);
        foreach (var tunnel in tunnels.All)
        {
            if (isWanted(tunnel))
                selection.Add(0, tunnel.Number.ToString("d19", CultureInfo.InvariantCulture), tunnel);
        }

        var (things, next) = selection.Take(Sort);
        return new StatusPage<TunnelStatus>([.. things.Select(reporter.Describe)], tunnels.Count, next?.ToString()) { Matching = selection.Count };
    }

    private static bool Has(TunnelRecord tunnel, string search)
    {
        var agent = tunnel.Connection.Remote;
        string?[] texts =
        [
            agent.Name, agent.Id, agent.Software, agent.Zone, tunnel.Connection.RemoteAddress, tunnel.Host, tunnel.Token.Subject,
            .. tunnel.Upstreams.Select(static entry => entry.Value.EndpointId),
        ];
        return TextSearch.Finds(search, texts) || AgentOrigin.Of(tunnel.Token)?.Matches(search) == true || SelectsHost(search, tunnel.Host, tunnel.ServerName);
    }
}
