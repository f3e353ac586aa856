using Pico.Model.Catalog;
using Pico.Server.Admin.Status;
using Pico.Server.Auth.Catalog;
using Pico.Server.Proxy.Ports;

namespace Pico.Server.Hosting.Ports;

/// <summary>Opens the ports that the options, the ports file and remote PicoEndpoints ask for.</summary>
internal sealed class PortSources(EndpointPorts ports, PortsFile file, EndpointCatalog catalog, ServerOptions options) : IPortList, IDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, EndpointPort> _remote = new(StringComparer.OrdinalIgnoreCase); // under _lock
    private volatile bool _isStarted;

    /// <inheritdoc/>
    public event Action? Changed
    {
        add => ports.Changed += value;
        remove => ports.Changed -= value;
    }

    /// <inheritdoc/>
    public string? ServicePorts => _isStarted && Followed is { HasReadRemotes: true } ? options.Proxy.ServicePorts : null;

    /// <inheritdoc/>
    public string? FileError => file.Error;

    private IEndpointClaims? Followed => options.Proxy.ServicePorts.Length > 0 ? catalog.ClaimSource : null;

    /// <summary>False while a Service could lead to a port that this node has not heard of.</summary>
    public bool AreKnown() => !options.Proxy.HasPorts || (_isStarted && Followed is not { HasReadRemotes: false, Known.IsCompleted: false });

    /// <summary>Opens the ports that are known, and follows their sources. Called after the node's other ports are bound.</summary>
    public void Start()
    {
        if (!options.Proxy.HasPorts)
            return;
        ports.Start();
        foreach (var port in options.Proxy.Ports)
            ports.Add(port, "proxy.ports");
        file.Start();
        if (Followed is { } claims)
        {
            catalog.Changed += OnClaim;
            foreach (var endpointId in claims.RemoteIds)
                OnClaim(endpointId);
        }

        _isStarted = true;
        ports.EndStart();
    }

    /// <inheritdoc/>
    public IReadOnlyList<PortView> Look() => ports.Look();

    /// <inheritdoc/>
    public void Dispose() => catalog.Changed -= OnClaim;

    // A customer's Service must not lead to the item that has taken its ID, also while no controller deletes it.
    private static bool HasLostId(EndpointDeclaration declared) => declared is { Remote.IsOfCustomer: true, Owner: OwnerKind.WorkloadCluster };

    // Binds on the caller's thread, so the ports of the first list are open when it counts as read.
    private void OnClaim(string endpointId)
    {
        lock (_lock)
        {
            var wanted = catalog.Find(endpointId) is { Remote: { } remote } declared && !HasLostId(declared)
                ? new PortOptions(endpointId.ToLowerInvariant(), remote.Port == 0 ? "" : $":{remote.Port}") { Protocol = remote.IsTcp ? PortProtocol.Tcp : PortProtocol.Http, Open = true }
                : null;
            if (wanted == _remote.GetValueOrDefault(endpointId)?.Options)
                return;
            if (_remote.Remove(endpointId, out var former))
                ports.Remove(former);
            if (wanted is not null)
                _remote.Add(endpointId, ports.Add(wanted, EndpointPorts.OfResource));
        }
    }
}
