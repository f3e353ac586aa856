using System.Collections.Concurrent;
using System.Net;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Agent.Sockets;
using Pico.Tunnel.Splicing;

namespace Pico.Agent.Serving;

/// <summary>A sidecar's connections to the application in its pod. Thread-safe, but only one caller may use <see cref="TakeSenders"/>.</summary>
internal sealed class ApplicationConnections(IPAddress[] podAddresses)
{
    private readonly ConcurrentDictionary<ServiceConnection, Transfer> _transfers = new();

    /// <summary>
    /// Returns those of <paramref name="services"/> that still listen or have an open connection; null if that is unknown.
    /// A FIN can wait behind data that a client does not read, so this looks for the services' own sockets in the pod's TCP table. That takes milliseconds.
    /// </summary>
    public static IPEndPoint[]? FindRunning(IEnumerable<IPEndPoint> services)
    {
        try
        {
            var (wanted, running) = (services.ToArray(), new HashSet<IPEndPoint>());
            foreach (var local in TcpTable.OfProcess.ReadOpenSockets())
                running.UnionWith(wanted.Where(service => Serves(local, service)));
            return [.. running];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // callers then wait, which the pod's grace period limits
        }
    }

    /// <summary>Includes <paramref name="connection"/>, whose counters are <paramref name="bytes"/>, if it leads into the pod.</summary>
    public void Add(EndpointTarget target, ServiceConnection connection, SpliceBytes bytes)
    {
        var address = connection.RemoteAddress as IPEndPoint;
        if (target.Match(_ => address, _ => address, static _ => null) is { } remote && IsInPod(remote.Address))
            _transfers[connection] = new(remote, bytes);
    }

    /// <summary>Forgets <paramref name="connection"/>.</summary>
    public void Remove(ServiceConnection connection) => _transfers.TryRemove(connection, out _);

    /// <summary>Returns the services whose bytes have moved toward a client since the last call.</summary>
    public HashSet<IPEndPoint> TakeSenders()
    {
        HashSet<IPEndPoint> senders = [];
        foreach (var (_, transfer) in _transfers)
        {
            var sent = transfer.Bytes.Back;
            if (sent != transfer.LastSent)
                senders.Add(transfer.Service);
            transfer.LastSent = sent;
        }

        return senders;
    }

    private bool IsInPod(IPAddress address) => IPAddress.IsLoopback(address) || podAddresses.Contains(address);

    private static bool Serves(IPEndPoint local, IPEndPoint service)
    {
        if (local.Port != service.Port)
            return false;
        var isWildcard = local.Address.Equals(IPAddress.Any) || local.Address.Equals(IPAddress.IPv6Any);
        return isWildcard || local.Address.MapToIPv6().Equals(service.Address.MapToIPv6());
    }

    private sealed record Transfer(IPEndPoint Service, SpliceBytes Bytes)
    {
        public long LastSent { get; set; }
    }
}
