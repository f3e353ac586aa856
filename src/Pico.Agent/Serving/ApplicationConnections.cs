using System.Collections.Concurrent;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Pico.Agent.Endpoints;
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
            var sockets = ListOpenSockets().ToArray();
            return [.. services.Where(service => Array.Exists(sockets, local => Serves(local, service)))];
        }
        catch (Exception e) when (e is NetworkInformationException or IOException or UnauthorizedAccessException)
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

    /// <summary>True if the application has closed all of them, and no longer listens at their addresses.</summary>
    public bool AreClosed()
    {
        if (_transfers.IsEmpty)
            return true;
        if (_transfers.Any(entry => IsWaitingForData(entry.Key)))
            return false;
        return FindRunning(_transfers.Values.Select(static transfer => transfer.Service).Distinct()) is [];
    }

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

    private static IEnumerable<IPEndPoint> ListOpenSockets()
    {
        var network = IPGlobalProperties.GetIPGlobalProperties();
        return network.GetActiveTcpConnections()
            .Where(socket => socket.State is TcpState.Established or TcpState.CloseWait)
            .Select(socket => socket.LocalEndPoint)
            .Concat(network.GetActiveTcpListeners());
    }

    private static bool Serves(IPEndPoint local, IPEndPoint service)
    {
        if (local.Port != service.Port)
            return false;
        var isWildcard = local.Address.Equals(IPAddress.Any) || local.Address.Equals(IPAddress.IPv6Any);
        return isWildcard || local.Address.MapToIPv6().Equals(service.Address.MapToIPv6());
    }

    private static bool IsWaitingForData(ServiceConnection connection)
    {
        try
        {
            return !connection.IsReadable;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return false;
        }
    }

    private sealed record Transfer(IPEndPoint Service, SpliceBytes Bytes)
    {
        public long LastSent { get; set; }
    }
}
