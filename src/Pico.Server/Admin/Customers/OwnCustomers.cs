using Pico.Model;
using Pico.Server.Admin.Fleet;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Auth.Catalog;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Customers;

/// <summary>What this node knows of the customers: their agents, and what their tunnels have carried. Any thread.</summary>
internal sealed class OwnCustomers(AgentTunnels tunnels, EndpointCatalog catalog, AgentHistory history)
{
    private readonly Lock _lock = new(); // makes removing a tunnel and adding its bytes to Ended atomic, so that counters never decrease
    private readonly Dictionary<string, Account> _accounts = []; // under _lock

    /// <summary>Subscribes to events. Call once, before the server starts.</summary>
    public void Listen()
    {
        tunnels.Added += OnAdded;
        tunnels.Removed += OnRemoved;
        catalog.Customers.Changed += ForgetDeleted;
    }

    /// <summary>The customers of which this node has seen an agent, in no order.</summary>
    public IReadOnlyList<CustomerPresence> Presence()
    {
        var customers = catalog.Customers.All;
        if (customers.Count == 0)
            return [];
        var connected = tunnels.All.ToLookup(static tunnel => tunnel.Token.Customer);
        var byToken = TokenAgents(connected[""]);
        return
        [
            .. from customer in customers
               let name = customer.Name
               let departure = history.DepartureOfCustomer(name)
               let refusal = history.RefusalOfCustomer(name)
               where connected.Contains(name) || byToken.Contains(name) || departure is not null || refusal is not null
               let agents = PresentAgent.Merge(connected[name].Select(tunnel => Describe(tunnel, tunnel.Upstreams.Select(static entry => entry.Value))))
               select new CustomerPresence(name, agents, departure, refusal)
               {
                   TokenAgents = byToken.Contains(name) ? PresentAgent.Merge(byToken[name]) : null,
               },
        ];
    }

    /// <summary>The traffic of each customer that has had a tunnel to this node, in no order.</summary>
    public IReadOnlyList<CustomerTraffic> Traffic()
    {
        lock (_lock)
        {
            return [.. _accounts.Select(static entry => entry.Value.Read(entry.Key))];
        }
    }

    private ILookup<string, PresentAgent> TokenAgents(IEnumerable<TunnelRecord> withTokens)
    {
        var served =
            from tunnel in withTokens
            from entry in tunnel.Upstreams
            let customer = catalog.Find(entry.Value.EndpointId).Customer
            where customer is not null
            group entry.Value by (Tunnel: tunnel, Customer: customer);
        return served.ToLookup(static upstreams => upstreams.Key.Customer, upstreams => Describe(upstreams.Key.Tunnel, upstreams));
    }

    private PresentAgent Describe(TunnelRecord tunnel, IEnumerable<Upstream> upstreams)
    {
        var agent = tunnel.Connection.Remote;
        var served = upstreams.Select(upstream => new ServedEndpoint(upstream.EndpointId, ProtocolNames.Of(upstream.Protocol), history.ServiceOf(upstream)));
        var address = AgentHistory.HostOf(tunnel.Connection.RemoteAddress);
        return new PresentAgent(agent.Id, agent.Name, agent.Software, address, tunnel.ConnectedAt, tunnel.Token.Fingerprint, [.. served])
        {
            IsSilent = tunnel.Connection.IsSilent,
            IsUnresponsive = tunnel.LongSilence.IsReached,
            TokenExpiresAt = OwnCredentials.ExpiryOfLongLived(tunnel.Token),
        };
    }

    private void OnAdded(TunnelRecord tunnel)
    {
        if (tunnel.Token.Customer is not { Length: > 0 } name)
            return;
        lock (_lock)
        {
            if (!_accounts.TryGetValue(name, out var account))
                _accounts[name] = account = new Account();
            account.Open.Add(tunnel);
        }
    }

    private void OnRemoved(TunnelRecord tunnel)
    {
        var name = tunnel.Token.Customer;
        lock (_lock)
        {
            if (!_accounts.TryGetValue(name, out var account) || !account.Open.Remove(tunnel))
                return;
            account.Ended = account.Ended.With(tunnel.Connection);
            if (catalog.Customers.Find(name) is null)
                _accounts.Remove(name);
        }
    }

    private void ForgetDeleted()
    {
        lock (_lock)
        {
            foreach (var name in _accounts.Keys.Where(name => catalog.Customers.Find(name) is null).ToList())
                _accounts.Remove(name);
        }
    }

    // Sums the tunnels' existing counters, so per-customer traffic adds no cost to the data path.
    private sealed class Account
    {
        public List<TunnelRecord> Open { get; } = [];

        public TunnelTotals Ended { get; set; }

        public CustomerTraffic Read(string name)
        {
            var totals = Open.Aggregate(Ended, static (sum, tunnel) => sum.With(tunnel.Connection));
            return new CustomerTraffic(name, totals.Received, totals.Sent, Open.Sum(static tunnel => tunnel.Connection.StreamCount))
            {
                Agents = Open.DistinctBy(static tunnel => tunnel.Connection.Remote.Id).Count(),
            };
        }
    }
}
