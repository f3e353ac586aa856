using System.Collections.Concurrent;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Pico.Agent.Forwarding;

/// <summary>A sidecar's connections to the application in its pod. Thread-safe.</summary>
internal sealed class ApplicationConnections
{
    private readonly ConcurrentDictionary<ServiceConnection, IPEndPoint> _services = new();

    /// <summary>Includes <paramref name="connection"/> if it leads to loopback.</summary>
    public void Add(ServiceConnection connection)
    {
        if (connection.RemoteAddress is IPEndPoint remote && IPAddress.IsLoopback(remote.Address))
            _services[connection] = remote;
    }

    /// <summary>Forgets <paramref name="connection"/>.</summary>
    public void Remove(ServiceConnection connection) => _services.TryRemove(connection, out _);

    /// <summary>
    /// True if the application has closed all of them, and no longer listens at their addresses. Its FIN can wait behind data that a client does not
    /// read, so this looks for its own sockets in the pod's TCP table. That takes milliseconds, and is skipped while any connection is plainly open.
    /// </summary>
    public bool AreClosed()
    {
        if (_services.IsEmpty)
            return true;
        if (_services.Any(entry => IsWaitingForData(entry.Key)))
            return false;

        var services = _services.Values.ToHashSet();
        try
        {
            return !ListOpenSockets().Any(local => services.Any(service => Serves(local, service)));
        }
        catch (Exception e) when (e is NetworkInformationException or IOException or UnauthorizedAccessException)
        {
            return false; // the pod's grace period still limits the wait
        }
    }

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
}
