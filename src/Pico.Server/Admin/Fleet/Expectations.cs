using System.Runtime.CompilerServices;
using Pico.Server.Admin.Status;
using Pico.Server.Proxy.Ports;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Admin.Fleet;

/// <summary>Keeps <see cref="OfflineEndpoints"/> in sync with the routes, and with the endpoints that records, clusters' items and ports name.</summary>
internal sealed class Expectations(IPortList ports, RouteTable routes, FleetChanges changes, TimeProvider time)
{
    /// <summary>
    /// How long a sidecar agent may keep serving a deleted PicoEndpoint.
    /// It learns of the deletion from a ConfigMap, which the kubelet can take two minutes to update.
    /// </summary>
    private static readonly TimeSpan TimeToWithdraw = TimeSpan.FromMinutes(3);

    private readonly RecentMap<StrongBox<DateTimeOffset>> _releases =
        new(OfflineEndpoints.Capacity, new(time, TimeToWithdraw, id => routes.Offline.Find(id) is not null));

    private readonly Lock _refreshing = new();
    private Dictionary<string, string> _protocols = []; // under _refreshing
    private int _isStale;

    /// <summary>Subscribes to events. Call once, before the server starts.</summary>
    public void Listen()
    {
        routes.Appeared += routes.Offline.RecordFound;
        routes.Disappeared += routes.Offline.RecordLost;
        routes.Catalog.Customers.Changed += OnChanged;
        routes.Catalog.Changed += _ => OnChanged();
        ports.Changed += OnChanged;
        routes.Catalog.Released += endpointId => _releases.Set(endpointId, new(time.GetUtcNow()));
        OnChanged();
    }

    /// <summary>True if a PicoEndpoint has <paramref name="endpointId"/>.</summary>
    public bool IsClaimed(string endpointId) => routes.Catalog.Find(endpointId).ResourceNamespace is not null;

    /// <summary>True if the endpoint's PicoEndpoint was deleted after its last agent went, or shortly before.</summary>
    public bool WasDeleted(OfflineEndpoint offline) => _releases.Find(offline.Id)?.Value > offline.Since - TimeToWithdraw && !IsClaimed(offline.Id);

    /// <summary>Applies pending changes of records and ports. Returns each expected endpoint's protocol, which is empty if any is permitted.</summary>
    public IReadOnlyDictionary<string, string> Refresh()
    {
        lock (_refreshing)
        {
            if (Interlocked.Exchange(ref _isStale, 0) == 1)
            {
                _protocols = Collect();
                routes.Offline.Expect(_protocols.Keys);
            }

            return _protocols;
        }
    }

    // Queue a single refresh, because ports raise their event under a lock, and a thousand may open at once.
    private void OnChanged()
    {
        if (Interlocked.Exchange(ref _isStale, 1) == 0)
            ThreadPool.UnsafeQueueUserWorkItem(static self => self.Refresh(), this, preferLocal: false);
        changes.Raise();
    }

    private Dictionary<string, string> Collect()
    {
        var protocols = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var port in ports.Look().Select(static port => port.Options))
            protocols[port.EndpointId.ToLowerInvariant()] = port.Protocol == PortProtocol.Auto ? "" : PortSpecs.NameOf(port.Protocol);
        foreach (var (id, declaration) in routes.Catalog.Reserved)
        {
            // A closed endpoint keeps its port, but is not expected online. Its owner's status says why.
            if (declaration.IsClosed)
                protocols.Remove(id);
            else
                protocols[id] = declaration.Entry!.Protocol?.ToLowerInvariant() ?? protocols.GetValueOrDefault(id, "");
        }

        return protocols;
    }
}
