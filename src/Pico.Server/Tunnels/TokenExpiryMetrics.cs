using System.Diagnostics.Metrics;
using Pico.Server.Auth.Customers;
using Pico.Server.Node;

namespace Pico.Server.Tunnels;

/// <summary>When the agents' tokens expire. A vendor can scrape its servers, but not an agent in a customer's network.</summary>
internal sealed class TokenExpiryMetrics
{
    /// <summary>The instrument's name.</summary>
    public const string Name = "pico.token.remaining";

    /// <summary>Only so many subjects are exported: those whose tokens expire first.</summary>
    public const int MaxSubjects = 1000;

    private readonly AgentTunnels _tunnels;
    private readonly ICustomerDirectory _customers;
    private readonly TimeProvider _time;

    public TokenExpiryMetrics(IMeterFactory meters, AgentTunnels tunnels, ICustomerDirectory customers, TimeProvider time)
    {
        (_tunnels, _customers, _time) = (tunnels, customers, time);
        ServerMeter.Of(meters).CreateObservableGauge(
            Name, Measure, "s", "Time until a connected agent's token expires, for the 1,000 subjects expiring soonest. ServiceAccount tokens are excluded.");
    }

    private IEnumerable<Measurement<double>> Measure()
    {
        var now = _time.GetUtcNow();
        // ServiceAccount tokens are skipped. The kubelet renews them hourly, and they would hide tokens that need manual renewal.
        return _tunnels.All.Where(tunnel => tunnel is { IsInUse: true, Token.Account: "" })
            .Select(tunnel => (
                Subject: tunnel.Token.Subject.Length > 0 ? tunnel.Token.Subject : tunnel.Connection.Remote.Name,
                Expires: _customers.ExpiryOf(tunnel.Token)))
            .Where(token => token.Expires is not null)
            .OrderBy(token => token.Expires).DistinctBy(token => token.Subject).Take(MaxSubjects)
            .Select(token => new Measurement<double>((token.Expires!.Value - now).TotalSeconds, new KeyValuePair<string, object?>("subject", token.Subject)));
    }
}
