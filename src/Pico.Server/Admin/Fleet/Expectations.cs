using System.Runtime.CompilerServices;
using Pico.Server.Admin.Status;
using Pico.Server.Auth.Ownership;
using Pico.Server.Proxy.Ports;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Admin.Fleet;

/// <summary>Keeps <see cref="OfflineEndpoints"/> in sync with the routes, and with the endpoints that records, clusters' items and ports name.</summary>
internal sealed class Expectations(
    EndpointEntries entries, IPortList ports, RouteTable routes, FleetChanges changes, UpstreamOptions options, TimeProvider time)
{
    /// <summary>
    /// How long a sidecar agent may keep serving a deleted PicoEndpoint.
    /// It learns of the deletion from a ConfigMap, which the kubelet can take two minutes to update.
    /// </summary>
    private static readonly TimeSpan TimeToWithdraw = TimeSpan.FromMinutes(3);

    private readonly RecentMap<StrongBox<DateTimeOffset>> _claimChanges =
        new(OfflineEndpoints.Capacity, new(time, TimeToWithdraw, id => routes.Offline.Find(id) is not null));

    private readonly Lock _refreshing = new();
    private Dictionary<string, string> _protocols = []; // under _refreshing
    private int _isStale;

    /// <summary>Subscribes to events. Call once, before the server starts.</summary>
    public void Listen()
    {
        routes.Appeared += routes.Offline.RecordFound;
        routes.Disappeared += routes.Offline.RecordLost;
        entries.Customers.Changed += OnChanged;
        entries.Clusters.Changed += OnChanged;
        ports.Changed += OnChanged;
        options.Claims?.Changed += OnClaimChanged;
        OnChanged();
    }

    /// <summary>True if a PicoEndpoint has <paramref name="endpointId"/>.</summary>
    public bool IsClaimed(string endpointId) => options.Claims?.OwnerOf(endpointId) is not null;

    /// <summary>True if the endpoint's PicoEndpoint was deleted after its last agent went, or shortly before.</summary>
    public bool WasDeleted(OfflineEndpoint offline) => _claimChanges.Find(offline.Id)?.Value > offline.Since - TimeToWithdraw && !IsClaimed(offline.Id);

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

    private void OnClaimChanged(string endpointId)
    {
        _claimChanges.Set(endpointId, new(time.GetUtcNow()));
        changes.Raise();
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
        foreach (var customer in entries.Customers.List.All)
        {
            foreach (var endpoint in customer.Endpoints)
            {
                // A suspended customer keeps its ports, but its endpoints are not expected online.
                if (customer.IsSuspended)
                    protocols.Remove(endpoint.Id);
                else
                    protocols[endpoint.Id] = endpoint.Protocol?.ToLowerInvariant() ?? protocols.GetValueOrDefault(endpoint.Id, "");
            }
        }

        foreach (var item in entries.Clusters.Items)
        {
            // The cluster's own status says why an item is closed.
            if (item.IsClosed)
                protocols.Remove(item.Id);
            else
                protocols.TryAdd(item.Id, "");
        }

        return protocols;
    }
}
